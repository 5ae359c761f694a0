// Prints the files of `src` that a put and a get pass through: npm run tool -- call-path
//
// It starts a node and sends requests from another process, one at a time. A file is listed if one of its functions runs for
// every request. The commit to the store, about ten times a second, is not part of that, so each get reads a new value.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Etcd3 } from 'etcd3'
import { configFromFlags, parseFlags, startServer } from '../src/server/main/index.ts'
import { freePorts } from '../test/support/ports.ts'

type Request = 'put' | 'get'

/** Few, so that even on a slow machine some rounds have no commit to the store. */
const requestsPerRound = 3
const rounds = 40
const key = 'key'

const [endpoint] = process.argv.slice(2)
if (endpoint === undefined) await measure()
else sendRequests(endpoint)

async function measure(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-call-path-'))
  const [clientPort, peerPort] = await freePorts(2)
  const flags = {
    'data-dir': join(directory, 'data'),
    'listen-client-urls': `http://127.0.0.1:${clientPort}`,
    'listen-peer-urls': `http://127.0.0.1:${peerPort}`,
    'initial-cluster': `default=http://127.0.0.1:${peerPort}`,
    'log-level': 'error',
  }
  const texts = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
  const failed = (error: unknown): void => console.error(error)
  const server = await startServer(configFromFlags(parseFlags(texts, {})), { failed })
  const client = fork(import.meta.filename, [`127.0.0.1:${clientPort}`])
  try {
    for (let i = 0; i < rounds; i++) await send(client, i % 2 === 0 ? 'put' : 'get')
    const session = new Session()
    session.connect()
    await session.post('Profiler.enable')
    await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false })
    for (const request of ['put', 'get'] as const) show(request, await filesOf(session, client, request))
  } finally {
    client.kill()
    await server.stop()
    rmSync(directory, { recursive: true })
  }
}

/** The files with a function that ran for each request of every round. */
async function filesOf(session: Session, client: ChildProcess, request: Request): Promise<string[]> {
  let files: string[] | undefined
  for (let i = 0; i < rounds; i++) {
    if (request === 'get') await send(client, 'put')
    // Each call resets the counts.
    await session.post('Profiler.takePreciseCoverage')
    await send(client, request)
    const { result } = await session.post('Profiler.takePreciseCoverage')
    const used = result
      .filter(({ functions }) => functions.some(isUsed))
      .flatMap(({ url }) => url.split('/src/')[1] ?? [])
    files = (files ?? used).filter((file) => used.includes(file))
  }
  return (files ?? []).sort()
}

/** The code outside of functions has no name. It runs once, when the file is loaded. */
function isUsed(run: { functionName: string; ranges: { count: number }[] }): boolean {
  return run.functionName !== '' && (run.ranges[0]?.count ?? 0) >= requestsPerRound
}

function show(request: Request, files: readonly string[]): void {
  const modules = Map.groupBy(files, (file) => file.slice(0, file.lastIndexOf('/')))
  console.log(`${request}: ${files.length} files in ${modules.size} modules`)
  for (const [module, paths] of modules) {
    console.log(`  ${module}: ${paths.map((path) => path.slice(module.length + 1, -'.ts'.length)).join(' ')}`)
  }
}

// ---- the process with the client --------------------------------------------------------------------------------

async function send(client: ChildProcess, request: Request): Promise<void> {
  client.send(request)
  await once(client, 'message')
}

function sendRequests(host: string): void {
  const client = new Etcd3({ hosts: host })
  process.on('message', async (request: Request) => {
    for (let i = 0; i < requestsPerRound; i++) {
      if (request === 'put') await client.put(key).value(String(i))
      else await client.get(key)
    }
    process.send?.('done')
  })
}
