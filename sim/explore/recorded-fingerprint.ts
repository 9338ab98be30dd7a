/** packaging/stamp.mjs replaces the built module. Undefined when the simulator runs from the sources. */
export const RECORDED_FINGERPRINT: string | undefined = undefined;
