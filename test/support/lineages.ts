import { Lineage } from "../../core/storage/lineage-file.ts";
import { RecoveryCell } from "../../core/storage/recovery-events.ts";
import { NOTHING_STORED } from "../../core/storage/recovery-state.ts";

export const lineageWith = (stored) => new Lineage(new RecoveryCell({ ...NOTHING_STORED, ...stored }));

export function changeStored(recovery: RecoveryCell, fields): void {
  recovery.apply({ does: "readLineage", stored: { ...recovery.stored, ...fields } });
}
