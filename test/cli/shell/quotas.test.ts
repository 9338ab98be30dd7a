import { TestServer } from "../../recipes/server.ts";
import { testQuotaCommands } from "./quota-suite.ts";

const server = new TestServer({ enforceQuota: true });

testQuotaCommands(() => server.hosts);
