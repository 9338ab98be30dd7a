import { ExitCode, StartError } from "../../net/start-error.ts";

/** The input is wrong, or a run tested nothing. It is no finding about the command. */
export class Refusal extends StartError {
  constructor(message: string) {
    super(message, ExitCode.invocation);
  }
}
