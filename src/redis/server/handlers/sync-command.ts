// SYNC and REPLCONF, as far as `redis-cli --rdb` needs them: an RDB file, and no commands after it.
import { QuorateError, SeededRandom } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import type { FrozenDataset } from '../../dataset/index.ts'
import { FileWriter, writeDatabase, writeDumpedKey, writeKey } from '../../rdb/index.ts'
import type { Client, Frozen } from '../clients/index.ts'
import { batchOf, isError, ok, type Replies, Request, type Store, syntaxError } from '../requests/index.ts'

const chunkBytes = 64 * 1024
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
 * SYNC. The consistent databases are copied as of one moment. An always-writable database 0 is not: `store` reads its keys one by
 * one, wherever they are, each as a whole. The size of the file is not known in advance, so a random mark precedes and follows
 * it.
 */
export async function sync(client: Client, store: Store): Promise<readonly Reply[]> {
  const { server, status, link } = client
  if (!status.sync.takesMark || !status.sync.isFileOnly || link.stream === undefined) return [noReplicas]
  const isAlwaysWritable = server.consistent?.isConsistent(0) !== true
  const frozen = await server.consistent?.freeze()
  client.databaseNumber = 0
  try {
    await link.stream(fileOf(client, frozen, isAlwaysWritable ? store : undefined))
  } finally {
    frozen?.keys.close()
  }
  client.isEnding = true
  return []
}

async function* fileOf(
  client: Client,
  frozen: Frozen | undefined,
  store: Store | undefined,
): AsyncIterable<string> {
  const { server, status, link } = client
  const random = new SeededRandom((server.nowMs() + server.counts.bytesReceived + link.id) % 2 ** 32)
  const mark = Array.from({ length: 40 }, () => random.between(0, 16).toString(16)).join('')
  const file = new FileWriter()
  const { hasKeys } = status.sync
  yield `$EOF:${mark}\r\n${file.begin(hasKeys && frozen?.keys.hasFieldTtls === true, frozen?.libraries ?? [])}`
  if (hasKeys && frozen !== undefined) {
    const pieces = piecesOf(frozen.keys, store === undefined ? 0 : 1)
    for (
      let text: string | undefined = '';
      text !== undefined;
      text = await server.turns.run(() => nextChunk(pieces))
    )
      yield* inChunks(file, text)
  }
  if (hasKeys && store !== undefined) {
    yield file.add(writeDatabase(0))
    for await (const text of alwaysWritableKeys(client, store)) yield* inChunks(file, text)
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

async function* alwaysWritableKeys(client: Client, store: Store): AsyncIterable<string> {
  const run = async (...requests: readonly (readonly string[])[]): Promise<readonly Reply[]> => {
    const batch = batchOf(
      requests.map((args) => new Request(args)),
      requests.length > 1,
    )
    const [reply = null] = await client.server.turns.run<Replies>(() => store.execute(batch))
    const error = Array.isArray(reply) ? reply.find(isError) : reply
    if (error !== undefined && isError(error)) throw new QuorateError('cancelled', error.error)
    // The scan cannot go on after a conversion, because the cursors of the two modes differ.
    if (client.isConsistent) throw new QuorateError('cancelled', 'database 0 has become consistent')
    return reply as readonly Reply[]
  }
  let cursor = '0'
  do {
    const [next, keys] = (await run(['SCAN', cursor, 'COUNT', '1000'])) as readonly [
      string,
      readonly string[],
    ]
    let text = ''
    for (const key of keys) {
      const [payload, expiresAt] = await run(['DUMP', key], ['PEXPIRETIME', key])
      if (typeof payload === 'string')
        text += writeDumpedKey(
          key,
          payload,
          Number(expiresAt) < 0 ? Number.POSITIVE_INFINITY : Number(expiresAt),
        )
      if (text.length < chunkBytes) continue
      yield text
      text = ''
    }
    yield text
    cursor = next
  } while (cursor !== '0')
}
