/** The types of fast-check.ts for CommonJS projects, where fast-check has a second, incompatible set of declarations. */
import type { Arbitrary } from "fast-check";
import type { ScheduledFault } from "../sim/faults/table.ts" with { "resolution-mode": "import" };
import type { Scenario, Step } from "../sim/index.ts" with { "resolution-mode": "import" };
import type { FaultsOptions, ScenariosOptions, StepsOptions } from "./fast-check.ts" with {
  "resolution-mode": "import",
};
import type { SimulateOptions, Summary, World } from "./index.ts" with { "resolution-mode": "import" };

export type { FaultsOptions, ScenariosOptions, StepsOptions };
export declare function faults(options: FaultsOptions): Arbitrary<ScheduledFault[]>;
export declare function steps(options?: StepsOptions): Arbitrary<Step[]>;
export declare function scenarios(options?: ScenariosOptions): Arbitrary<Scenario>;
export declare function forAll<Value>(
  options: Omit<SimulateOptions, "values">,
  arbitrary: Arbitrary<Value>,
  body: (world: World, value: Value) => unknown,
): Promise<Summary>;
