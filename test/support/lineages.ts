import { Lineage } from "../../core/storage/member/lineage-file.ts";
import { RecoveryCell } from "../../core/storage/member/recovery-events.ts";
import { NOTHING_STORED } from "../../core/storage/member/recovery-state.ts";

export const lineageWith = (stored) => new Lineage(new RecoveryCell({ ...NOTHING_STORED, ...stored }));

export function changeStored(recovery: RecoveryCell, fields): void {
  recovery.apply({ does: "readLineage", stored: { ...recovery.stored, ...fields } });
}
