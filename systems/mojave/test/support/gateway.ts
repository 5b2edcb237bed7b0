import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { onTestFinished } from "vitest";

/** Answers JSON-RPC until the test ends, with the status and body from `answer`. If that throws, closes the connection. */
export async function startGateway(answer) {
  const server = createServer(async (request, response) => {
    try {
      const { status = 200, ...body } = await answer(await json(request), request.headers.authorization);
      response.writeHead(status).end(JSON.stringify(body));
    } catch {
      response.destroy();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${server.address().port}`, credentials: () => "user:password" };
}
