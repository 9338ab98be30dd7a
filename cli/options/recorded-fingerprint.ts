/** packaging/fingerprint.mjs replaces the built module for a package. Undefined in a clone. */
export const RECORDED_FINGERPRINT: string | undefined = undefined;
