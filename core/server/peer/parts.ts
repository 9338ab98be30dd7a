/** What a member of an ensemble keeps for the life of its process, across elections and roles. */
import type { Prng } from "../../base/prng.ts";
import type { EnsembleConfig, ServerConfig } from "../../config.ts";
import { invariant } from "../../invariant.ts";
import type { Bugs } from "../../mutants.ts";
import type { InFlight } from "../../pipeline/request.ts";
import type { QuorumView } from "../../quorum/view.ts";
import { CommitRecord } from "../../storage/member/commit-record.ts";
import { Epochs } from "../../storage/member/epochs.ts";
import { Lineage } from "../../storage/member/lineage-file.ts";
import { RecoveryCell } from "../../storage/member/recovery-events.ts";
import { Restore } from "../../zab/restore.ts";
import type { PortServer } from "../clients/port.ts";
import { Contacts } from "../../quorum/contacts.ts";
import { Membership } from "../membership.ts";
import { Repair } from "../repair.ts";
import { ServerParts } from "../server-parts.ts";
import type { ServerFacts } from "../monitoring/monitor.ts";
import type { Audit } from "../../verify.ts";

export class PeerParts extends ServerParts {
  readonly ensemble: EnsembleConfig;
  readonly myId: number;
  readonly epochs: Epochs;
  readonly recovery: RecoveryCell = new RecoveryCell();
  /** Records which leader wrote each range ("span") of zxids, to detect diverged histories. */
  readonly lineage: Lineage = new Lineage(this.recovery);
  readonly commits: CommitRecord;
  readonly repair: Repair;
  readonly restore: Restore;
  readonly membership: Membership;
  readonly contacts: Contacts = new Contacts();

  constructor(config: ServerConfig, bugs: Bugs, prng: Prng, server: PortServer, describe: () => ServerFacts) {
    invariant(config.ensemble !== undefined, "a peer has an ensemble");
    super(config, bugs, prng, server, describe);
    this.ensemble = config.ensemble;
    this.myId = config.serverId;
    this.commits = new CommitRecord(this.disk, this.lineage, this.ensemble);
    this.repair = new Repair(this, this.recovery);
    this.restore = new Restore(config);
    this.epochs = new Epochs(this.disk, config.description, bugs);
    this.membership = new Membership(config, this.disk, bugs);
  }

  get view(): QuorumView {
    return this.membership.view;
  }

  override verify(audit: Audit, inFlight: InFlight): void {
    super.verify(audit, inFlight);
    this.membership.verify(audit);
  }
}
