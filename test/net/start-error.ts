import { expect } from "vitest";
import { StartError } from "../../net/system/start-error.ts";

/** The error with which `act` must refuse. */
export function startErrorOf(act: () => unknown): StartError {
  try {
    act();
  } catch (error) {
    expect(error).toBeInstanceOf(StartError);
    return error as StartError;
  }
  throw new Error("accepted");
}
