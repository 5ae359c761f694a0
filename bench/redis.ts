// Compares servers for Redis clients in short alternating windows of redis-benchmark. See README.md.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ServerSet, startServerSet } from '../test/clients/redis/server-sets.ts'
import { nodeOfCommand, type ProcessNode, splitCommand } from '../test/processes/harness.ts'
import { Arguments } from '../test/support/arguments.ts'
import { freePorts } from '../test/support/ports.ts'
import { processorMs, processorMsByThread, residentBytes } from '../test/support/processes.ts'
import { run } from './machine.ts'
import { median } from './median.ts'
import { minimalCommand } from './minimal/start.ts'
import { type JobPlan, measureJobs } from './redis-jobs.ts'
import { fillRedis } from './redis-keys.ts'
import { type RedisLoad, runRedisBenchmark, syncAlways, untilPong } from './redis-parts.ts'

const usage = `npm run bench -- redis [options] [NAME=COMMAND ...]
  NAME=COMMAND      a node of Quorate, with a name for the output: before='node ../before/dist/quorate.cjs'
                    Default: quorate=bin/quorate. With the word PORT in it, any other server, which gets no flags
  --redis both      beside them: redis-server as it comes (default), with appendfsync always (always), both or none
                    With both, also a server in Node that does no work, and the same with a durable write before its answers
  --rounds 3        windows of each server and load; the median counts, and the order changes with each round
  --requests 40000  in each window; eight times as many with pipelines
  --clients 64
  --pipelines 1,16  requests that a client sends at once
  --commands set,get,incr,hset
  --value-bytes 3   of SET, HSET and the pushes
  --keys 100000     each request names one at random
  --together        loads all servers at once, on core 0 and from core 1; compare only their CPU times then
  --sessions 0      then puts so many texts of 300 bytes with an expiry into new servers, and reports their memory
  --jobs-seconds 0  instead, windows of BullMQ: three nodes of each COMMAND beside one Redis with appendfsync always
redis-server and redis-benchmark 7.0 must be in PATH. Prints medians, and the CPU time of the server for each request, which
is steadier than requests per second. Then a table, with the ratios of the last server to each Redis.`

const host = '127.0.0.1'
const pipelineFactor = 8
const sessionBytes = 300

type Side = {
  readonly name: string
  readonly command: (directory: string, port: number) => Promise<string[]>
}
type Running = { readonly name: string; readonly port: number; readonly node: ProcessNode }
/** CPU time is in microseconds for each request: of all threads, and of the event loop alone. */
type Sample = { readonly perSecond: number; readonly all: number; readonly main: number }
/** A line of the table, with a figure for each side. */
type Row = { readonly name: string; readonly figures: readonly number[] }

async function main(): Promise<void> {
  const options = new Arguments(usage)
  const redis = options.text('redis', 'both')
  const [rounds, requests, clients] = [
    options.number('rounds', 3),
    options.number('requests', 40_000),
    options.number('clients', 64),
  ]
  const pipelines = options.list('pipelines', '1,16').map(Number)
  const commands = options.list('commands', 'set,get,incr,hset')
  const [keys, sessions] = [options.number('keys', 100_000), options.number('sessions', 0)]
  const valueBytes = options.number('value-bytes', 3)
  const jobsMs = 1_000 * options.number('jobs-seconds', 0)
  const isTogether = options.flag('together')
  const words = options.words().length > 0 ? options.words() : ['quorate=bin/quorate']
  options.refuseUnknown()
  if (jobsMs > 0) return await compareJobs(words, { rounds, producers: clients, windowMs: jobsMs })
  const sides = [...redisSides(redis), ...words.map(quorateSide)]
  const directory = mkdtempSync(join(tmpdir(), 'bench-redis-'))
  const rows: Row[] = []
  try {
    if (rounds > 0)
      await withServers(sides, join(directory, 'load'), async (servers) => {
        if (isTogether) shareOneCore(servers)
        for (const pipeline of pipelines) {
          for (const command of commands) {
            const samples = new Map(servers.map((server): [Running, Sample[]] => [server, []]))
            const count = requests * (pipeline > 1 ? pipelineFactor : 1)
            const load = { command, valueBytes, clients, pipeline, keys, count }
            // The first window makes the keys, and Node compiles what the load needs.
            for (const server of servers) await measure(server, load)
            for (let round = 0; round < rounds; round++) {
              const order = round % 2 === 0 ? servers : servers.toReversed()
              const take = async (server: Running): Promise<void> => {
                samples.get(server)?.push(await measure(server, load))
              }
              if (isTogether) await Promise.all(order.map(take))
              else for (const server of order) await take(server)
            }
            print(`${command} ${clients}x${pipeline}`, samples)
            const figures = [...samples.values()].map((all) => median(all.map(({ perSecond }) => perSecond)))
            rows.push({
              name: `${command.toUpperCase()}${pipeline > 1 ? `, ${pipeline} at once` : ''}`,
              figures,
            })
          }
        }
      })
    if (sessions > 0) {
      const figures: number[] = []
      for (const side of sides) {
        await withServers([side], join(directory, 'sessions'), async ([server]) => {
          if (server !== undefined) figures.push(await measureSessions(server, sessions))
        })
      }
      rows.push({ name: `MiB with ${sessions.toLocaleString('en')} sessions`, figures })
    }
    printTable(sides, rows)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

async function compareJobs(words: readonly string[], plan: JobPlan): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'bench-redis-'))
  const clusters = new Map<string, ServerSet>()
  try {
    for (const { name, command } of words.map(namedCommandOf)) {
      clusters.set(name, await startServerSet('quorate', undefined, command))
    }
    await withServers(redisSides('always'), join(directory, 'load'), async (redis) => {
      const sides = [
        ...redis.map(({ name, port, node }) => ({ name, urls: [`redis://${host}:${port}`], nodes: [node] })),
        ...[...clusters].map(([name, { urls, hosts }]) => ({ name, urls, nodes: hosts.flat() })),
      ]
      printTable(sides, await measureJobs(sides, plan, directory))
    })
  } finally {
    for (const cluster of clusters.values()) await cluster.stop()
    rmSync(directory, { recursive: true, force: true })
  }
}

function namedCommandOf(word: string): { readonly name: string; readonly command: string } {
  const [, name = '', command = ''] = /^([^=]+)=(.*)$/.exec(word) ?? []
  return { name, command }
}

function redisSides(which: string): Side[] {
  const start =
    (flags: readonly string[]): Side['command'] =>
    async (directory, port) =>
      ['redis-server', `--port ${port}`, `--dir ${directory}`, ...flags].flatMap(splitCommand)
  const plain = { name: 'redis', command: start([]) }
  const always = { name: 'redis always', command: start(syncAlways) }
  const noWork: Side = {
    name: 'no work',
    command: async (_, port) => minimalCommand('redis', port),
  }
  const onlyDisk: Side = {
    name: 'only disk',
    command: async (directory, port) => minimalCommand('redis', port, directory),
  }
  if (which === 'both') return [plain, always, noWork, onlyDisk]
  return which === 'always' ? [always] : which === 'none' ? [] : [plain]
}

function quorateSide(word: string): Side {
  const { name, command } = namedCommandOf(word)
  return {
    name,
    command: async (directory, port) => {
      if (command.includes('PORT')) return splitCommand(command.replace('PORT', `${port}`))
      const [clientPort, peerPort] = await freePorts(2)
      return [
        ...splitCommand(command),
        `--data-dir=${join(directory, 'data')}`,
        `--listen-client-urls=http://${host}:${clientPort}`,
        `--advertise-client-urls=http://${host}:${clientPort}`,
        `--listen-peer-urls=http://${host}:${peerPort}`,
        `--initial-advertise-peer-urls=http://${host}:${peerPort}`,
        `--initial-cluster=default=http://${host}:${peerPort}`,
        '--listen-kafka-urls=',
        `--listen-redis-urls=redis://${host}:${port}`,
      ]
    },
  }
}

async function withServers(
  sides: readonly Side[],
  root: string,
  use: (servers: readonly Running[]) => Promise<void>,
): Promise<void> {
  const servers: Running[] = []
  try {
    for (const { name, command } of sides) {
      const directory = join(root, name.replace(' ', '-'))
      mkdirSync(directory, { recursive: true })
      const [port = 0] = await freePorts(1)
      const node = nodeOfCommand(name, `${host}:${port}`, directory, await command(directory, port))
      servers.push({ name, port, node })
      node.start()
      await untilPong(node)
    }
    await use(servers)
  } finally {
    await Promise.all(servers.map(({ node }) => node.end('SIGTERM')))
    rmSync(root, { recursive: true, force: true })
  }
}

/** A change of the machine's speed then affects all servers alike. The loads inherit the core of this process. */
function shareOneCore(servers: readonly Running[]): void {
  const pin = (pid: number, core: number): string => run('taskset', ['-a', '-p', '-c', `${core}`, `${pid}`])
  for (const { node } of servers) pin(node.servingPid(), 0)
  pin(process.pid, 1)
}

async function measure({ port, node }: Running, load: RedisLoad): Promise<Sample> {
  const pid = node.servingPid()
  const before = processorTimes(pid)
  const { requestsPerSecond: perSecond } = await runRedisBenchmark(port, load)
  const after = processorTimes(pid)
  const each = (name: 'all' | 'main'): number => ((after[name] - before[name]) * 1_000) / load.count
  return { perSecond, all: each('all'), main: each('main') }
}

function processorTimes(pid: number): { readonly all: number; readonly main: number } {
  return { all: processorMs(pid), main: processorMsByThread(pid).get('main') ?? 0 }
}

function print(load: string, samples: ReadonlyMap<Running, readonly Sample[]>): void {
  const cells = [...samples].map(([{ name }, all]) => {
    const of = (metric: keyof Sample): number => median(all.map((sample) => sample[metric]))
    const perSecond = Math.round(of('perSecond')).toLocaleString('en')
    return `${name} ${perSecond}/s ${of('all').toFixed(1)} us (${of('main').toFixed(1)})`
  })
  console.log(`${load}: ${cells.join(' | ')}`)
}

function printTable(sides: readonly Pick<Side, 'name'>[], rows: readonly Row[]): void {
  const names = sides.map(({ name }) => name)
  const compared = names.filter((name) => name.startsWith('redis'))
  const head = ['', ...names, ...compared.map((name) => `times ${name}`)]
  const lines = rows.map(({ name, figures }) => [
    name,
    ...figures.map((figure) => Math.round(figure).toLocaleString('en')),
    ...compared.map((other) => ((figures.at(-1) ?? 0) / (figures[names.indexOf(other)] ?? 0)).toFixed(2)),
  ])
  console.log()
  for (const cells of [head, head.map(() => '---'), ...lines]) console.log(`| ${cells.join(' | ')} |`)
}

/** The resident memory in MiB, right after the last reply. */
async function measureSessions({ port, node }: Running, count: number): Promise<number> {
  const requestOf = (number: number): string[] => {
    const key = `sess:${number.toString(36).padStart(32, 'x')}`
    return ['SET', key, `${number}`.padEnd(sessionBytes, '.'), 'EX', '86400']
  }
  await fillRedis({ host, redisPort: port }, { requestOf }, count)
  return residentBytes(node.servingPid()) / 2 ** 20
}

await main()
