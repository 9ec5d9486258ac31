// Completes a scenario before it is downloaded, so that the file passes `anachron catalogue`.

import { WasmError } from "../wasm-client";
import { parseJsonLossless, ScenarioSource, type Edits, type Json } from "./source";

/** The fields to set, as JSON text, because JavaScript's numbers cannot represent every seed. */
export interface SaveResponse {
  changes: string;
}

/** Returns a scenario whose expectations, known failures and idle parts are those of its runs. */
export async function withDeclaredOutcomes(
  file: Json,
  send: (request: object) => Promise<SaveResponse | undefined>,
): Promise<Json> {
  const story = JSON.stringify(file);
  try {
    const response = await send({ do: "save", story });
    if (response === undefined) return file;
    return new ScenarioSource(story).toFile(parseJsonLossless(response.changes) as Edits);
  } catch (error) {
    // A scenario that is too large for the browser must still reach the command line.
    if (error instanceof WasmError) return file;
    throw error;
  }
}
