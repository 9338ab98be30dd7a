import { vi } from "vitest";

/** The process warnings that `act` emits. They are not printed. */
export async function warningsOf(act: () => unknown): Promise<string[]> {
  const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  try {
    await act();
    return emit.mock.calls.map(([message]) => String(message));
  } finally {
    emit.mockRestore();
  }
}
