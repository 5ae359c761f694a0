// SYNC and REPLCONF, as far as `redis-cli --rdb` needs them: an RDB file, and no commands after it.
import { SeededRandom } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import type { FrozenDataset } from '../../dataset/index.ts'
import { FileWriter, writeDatabase, writeKey } from '../../rdb/index.ts'
import type { Client, Frozen } from '../clients/index.ts'
import { ok, type Route, syntaxError } from '../requests/index.ts'

export const chunkBytes: number = 64 * 1024
const stepsPerChunkMax = 2_000
const noReplicas: Reply = {
  error:
    'ERR A Redis cannot be a replica of Quorate. "redis-cli --rdb" of version 6.2 or later copies the data once',
}

/** REPLCONF. Its options come in pairs. */
export function configureSync({ status }: Client, args: readonly string[]): Reply {
  if (args.length % 2 !== 0) return syntaxError
  for (let at = 0; at < args.length; at += 2) {
    const option = `${args[at]} ${args[at + 1]}`.toLowerCase()
    if (option === 'capa eof') status.sync.takesMark = true
    else if (/^rdb-only [01]$/.test(option)) status.sync.isFileOnly = option.endsWith('1')
    else if (option === 'rdb-filter-only functions') status.sync.hasKeys = false
    else if (!option.startsWith('capa ')) return noReplicas
  }
  return ok
}

/**
 * SYNC. The consistent databases are copied as of one moment. `route` leads to database 0. The size of the file is not known in
 * advance, so a random mark precedes and follows it.
 */
export async function sync(client: Client, route: Route): Promise<readonly Reply[]> {
  const { server, status, link } = client
  if (!status.sync.takesMark || !status.sync.isFileOnly || link.stream === undefined) return [noReplicas]
  const frozen = await server.consistent?.freeze()
  client.databaseNumber = 0
  try {
    await link.stream(fileOf(client, frozen, route.dump?.()))
  } finally {
    frozen?.keys.close()
  }
  client.isEnding = true
  return []
}

async function* fileOf(
  client: Client,
  frozen: Frozen | undefined,
  dump: AsyncIterable<string> | undefined,
): AsyncIterable<string> {
  const { server, status, link } = client
  const random = new SeededRandom((server.nowMs() + server.counts.bytesReceived + link.id) % 2 ** 32)
  const mark = Array.from({ length: 40 }, () => random.between(0, 16).toString(16)).join('')
  const file = new FileWriter()
  const { hasKeys } = status.sync
  yield `$EOF:${mark}\r\n${file.begin(hasKeys && frozen?.keys.hasFieldTtls === true, frozen?.libraries ?? [])}`
  if (hasKeys && frozen !== undefined) {
    const pieces = piecesOf(frozen.keys, dump === undefined ? 0 : 1)
    for (
      let text: string | undefined = '';
      text !== undefined;
      text = await server.turns.run(() => nextChunk(pieces))
    )
      yield* inChunks(file, text)
  }
  if (hasKeys && dump !== undefined) {
    yield file.add(writeDatabase(0))
    for await (const text of dump) yield* inChunks(file, text)
  }
  yield file.end() + mark
}

/**
 * Yields the bytes of the frozen keys, and an empty string where a step may end. Databases below `firstDatabase` are skipped,
 * because a conversion can have left keys in the dataset's database 0.
 */
function* piecesOf(keys: FrozenDataset, firstDatabase: number): Generator<string, void, void> {
  let selected = -1
  for (;;) {
    const steps = keys.next()
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) yield ''
    if (step.value === undefined) return
    const { database, key, value, expiresAt } = step.value
    if (database < firstDatabase) continue
    if (database !== selected) yield writeDatabase(database)
    selected = database
    yield* writeKey(key, value, expiresAt)
  }
}

/** Joins the next pieces into a chunk of bounded size and work. Returns undefined after the last piece. */
function nextChunk(pieces: Generator<string, void, void>): string | undefined {
  let text = ''
  for (let count = 0; count < stepsPerChunkMax && text.length < chunkBytes; count++) {
    const { done, value } = pieces.next()
    if (done === true) return count === 0 ? undefined : text
    text += value
  }
  return text
}

function* inChunks(file: FileWriter, text: string): Iterable<string> {
  for (let at = 0; at < text.length; at += chunkBytes) yield file.add(text.slice(at, at + chunkBytes))
}
