/** The types of fast-check.ts for CommonJS projects, where fast-check has a second, incompatible set of declarations. */
import type { Arbitrary } from "fast-check";
import type { ScheduledFault } from "../sim/faults/table.ts" with { "resolution-mode": "import" };
import type { Scenario, Step } from "../sim/index.ts" with { "resolution-mode": "import" };
import type {
  FaultsOptions,
  ForAllOptions,
  ScenariosOptions,
  Simulation,
  SimulationsOptions,
  StepsOptions,
} from "./fast-check.ts" with {
  "resolution-mode": "import",
};
import type { ForAllInput } from "./for-all/parameters.ts" with { "resolution-mode": "import" };
import type { Summary, World } from "./index.ts" with { "resolution-mode": "import" };

export type { FaultsOptions, ForAllOptions, ScenariosOptions, Simulation, SimulationsOptions, StepsOptions };
export declare function faults(options: FaultsOptions): Arbitrary<ScheduledFault[]>;
export declare function steps(options?: StepsOptions): Arbitrary<Step[]>;
export declare function scenarios(options?: ScenariosOptions): Arbitrary<Scenario>;
export declare function simulations(options: SimulationsOptions): Arbitrary<Simulation>;

type Arbitraries<Values extends unknown[]> = { [Key in keyof Values]: Arbitrary<Values[Key]> };
type Body<Values extends unknown[]> = (world: World, ...values: Values) => unknown;
export declare function forAll<Values extends [unknown, ...unknown[]]>(
  ...args: [...arbitraries: Arbitraries<Values>, body: Body<Values>]
): Promise<Summary>;
export declare function forAll<Values extends [unknown, ...unknown[]]>(
  options: ForAllInput<NoInfer<Values>>,
  ...args: [...arbitraries: Arbitraries<Values>, body: Body<Values>]
): Promise<Summary>;
export declare function forAll<Value>(
  options: ForAllInput<[NoInfer<Value>]>,
  arbitrary: Arbitrary<Value>,
  body: (world: World, value: Value) => unknown,
): Promise<Summary>;
