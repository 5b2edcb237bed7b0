export type OnRead = (bytes: number) => void;

/** Passes the chunks on, and reports the length of each. */
export async function* counted(chunks: AsyncIterable<Buffer>, onRead: OnRead | undefined): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    onRead?.(chunk.length);
    yield chunk;
  }
}
