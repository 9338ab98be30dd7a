/** vitest would load a setup file from the sources. Through this import, it gets the copy that the tests get. */
import "../../testing/register.ts";
