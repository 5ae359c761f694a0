// Runs a node with the flags of `quorate`, and adds entries to the catalog when the parent process asks for it.
import { isQuorateError, utf8Encode } from '../../src/base/util/index.ts'
import { configFromFlags, parseFlags, type Server, startServer } from '../../src/server/main/index.ts'

/** Adds an entry that must not exist yet. */
export interface AddEntry {
  readonly name: string
  readonly value: string
  /** For users and permissions: the version of the entry `access`, 0 for its first one. */
  readonly accessVersion?: number
}
export interface Added {
  /** Undefined if the entry was added. */
  readonly code: string | undefined
  readonly names: readonly string[]
}

const timeoutMs = 10_000

function fail(error: unknown): void {
  process.stderr.write(`quorate: ${error}\n`)
  process.exit(3)
}

async function add({ catalog }: Server, { name, value, ...guard }: AddEntry): Promise<Added> {
  const change = { name, value: utf8Encode(value), expected: 0 }
  const code = await catalog.commit([change], { timeoutMs, ...guard }).then(
    () => undefined,
    (error: unknown) => (isQuorateError(error) ? error.code : String(error)),
  )
  return { code, names: catalog.entries('').map((entry) => entry.name) }
}

const server = await startServer(configFromFlags(parseFlags(process.argv.slice(2), process.env)), {
  failed: fail,
}).catch(fail)
if (server !== undefined) {
  process.on('message', (request: AddEntry) => {
    add(server, request).then((answer) => process.send?.(answer), fail)
  })
  process.on('disconnect', () => process.exit(1))
  process.on('SIGTERM', () => server.stop().then(() => process.exit(0), fail))
  process.stdout.write('quorate: ready to serve client requests\n')
}
