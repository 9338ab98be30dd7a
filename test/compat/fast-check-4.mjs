// For `node --import`. The programs that saved these runs were written for fast-check 4.
import { registerHooks } from "node:module";

registerHooks({
  resolve: (specifier, context, next) => next(specifier === "fast-check" ? "fast-check-4" : specifier, context),
});
