import { ExitCode, StartError } from "../../net/system/start-error.ts";

/** An error for bad input, or for a run that tested nothing. It is not a failure of the command under test. */
export class Refusal extends StartError {
  constructor(message: string) {
    super(message, ExitCode.invocation);
  }
}
