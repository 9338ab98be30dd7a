/** Node's `spawn`, except that on Windows it runs a batch file, such as npx.cmd, through the shell with quoted arguments. */
declare module "cross-spawn" {
  export { spawn } from "node:child_process";
}
