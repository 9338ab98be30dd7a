/** The image's entry point runs this before a command other than the server's, which may need a zoo.cfg. */
import { writeDraft } from "../net/container/start.ts";

writeDraft(process.env, process.argv[2]);
