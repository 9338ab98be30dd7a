/** What the algorithm and its additions use of election.ts and of fast-leader-election.ts, where the members are documented. */
import type { Context } from "../actor.ts";
import type { Bugs } from "../mutants.ts";
import type { ElectionHost } from "./host.ts";
import type { Links } from "./links.ts";
import type { Messenger } from "./messenger.ts";
import type { CastVote, Vote } from "./vote.ts";

export interface ElectionParts {
  readonly host: ElectionHost;
  readonly bugs: Bugs;
  readonly links: Links;
  readonly messenger: Messenger;
  readonly vote: Vote;
  readonly looking: boolean;
  onDecided(cx: Context, vote: Vote): void;
}

export interface Algorithm {
  readonly round: number;
  readonly own: Vote;
  readonly proposal: Vote;
  readonly received: Map<number, CastVote>;
  readonly outOfElection: ReadonlyMap<number, CastVote>;
  initialVote(): Vote;
  isBetter(vote: Vote, than: Vote): boolean;
  joinRound(cx: Context, round: number): void;
  updateProposal(cx: Context, vote: Vote): void;
  checkQuorum(cx: Context): void;
  decide(cx: Context, vote: Vote): void;
}
