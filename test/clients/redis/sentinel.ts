// Runs unmodified Sentinel clients with TLS and users on three nodes, while each node in turn is killed.
//   node --test --test-force-exit test/clients/redis/sentinel.ts
// Go, redis-cli and Sidekiq must be installed, and Python must find Celery. REDIS_CLIENTS is as in acceptance.ts.
// Each client submits numbers, and prints those that were acknowledged. It or its worker adds them to the set DONE_KEY.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { after, before, type TestContext } from 'node:test'
import { promisify } from 'node:util'
import { eventually, Program, planServers } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { command, program } from '../../support/program.ts'
import { installClients } from './install.ts'

interface Library {
  readonly name: string
  readonly client: readonly string[]
  readonly worker?: readonly string[]
  /** BRPOP loses the job whose reply dies with the node, as with Redis. */
  readonly usesBlockingPop?: true
}

const celery = ['python3', '-B', '-m', 'celery', '--app=sentinel_celery', 'worker']
const libraries: readonly Library[] = [
  ...['ioredis', 'node-redis', 'bullmq'].map((name) => ({
    name,
    client: [process.execPath, 'sentinel.mjs', name],
  })),
  { name: 'go-redis', client: ['./sentinel'] },
  {
    name: 'celery',
    client: ['python3', '-B', 'sentinel_celery.py'],
    worker: [...celery, '--pool=solo', '--prefetch-multiplier=1', '--without-mingle'],
    usesBlockingPop: true,
  },
  {
    name: 'sidekiq',
    client: ['ruby', 'sentinel_sidekiq.rb'],
    worker: ['sidekiq', '--concurrency=1', '--require', './sentinel_sidekiq.rb'],
    usesBlockingPop: true,
  },
]
const goModule = 'module sentinel\ngo 1.27\nrequire github.com/redis/go-redis/v9 v9.24.1\n'
const deadlineMs = 90_000
const run = promisify(execFile)

const directory = mkdtempSync(join(tmpdir(), 'quorate-sentinel-'))
const caFile = join(directory, 'authority/ca.crt')
const programs = join(installClients(directory), 'programs')
const ports = await freePorts(6)
const [redisPorts, sentinelPorts] = [ports.slice(0, 3), ports.slice(3)]
const cluster = await planServers(command, {
  label: 'sentinel',
  size: 3,
  extraFlags: [
    ...[
      '--redis-mode=consistent',
      '--redis-sentinel-name=orders',
      '--redis-follower-role=replica',
      '--listen-kafka-urls=',
    ],
    ...[`--cert-file=${directory}/tls/tls.crt`, `--key-file=${directory}/tls/tls.key`],
    `--initial-root-password-file=${directory}/password`,
  ],
})

before(async () => {
  writeFileSync(join(programs, 'go.mod'), goModule)
  await run('go', ['build', '-mod=mod', '.'], { cwd: programs })
  await run(process.execPath, [program, 'certificates', '127.0.0.1'], { cwd: directory })
  writeFileSync(join(directory, 'password'), 'secret')
  for (const [i, node] of cluster.nodes.entries())
    node.flags = [
      ...node.flags,
      `--listen-redis-urls=rediss://127.0.0.1:${redisPorts[i]}`,
      `--listen-redis-sentinel-urls=rediss://127.0.0.1:${sentinelPorts[i]}`,
      `--redis-sentinel-login=${i === 2 ? 'optional' : 'required'}`,
    ]
  for (const node of cluster.nodes) node.start()
  await findMaster()
  assert.equal(await asRoot(redisPorts[0], 'ACL SETUSER shop on >pencil ~* &* +@all'), 'OK')
  assert.equal(await asRoot(redisPorts[0], 'ACL SETUSER finder on >paper +@all'), 'OK')
})

after(async () => {
  await cluster.stop()
  rmSync(directory, { recursive: true, force: true })
})

test('the Sentinel port needs a login unless its flag says otherwise, and then data still does', async () => {
  for (const line of ['SENTINEL MASTERS', 'INFO', 'ROLE'])
    assert.match(await ask(sentinelPorts[0], line), /^NOAUTH/)
  assert.match(await ask(sentinelPorts[2], 'SENTINEL MASTERS'), /orders/)
  assert.match(await ask(sentinelPorts[2], 'AUTH finder wrong'), /^WRONGPASS/)
  assert.match(await ask(redisPorts[2], 'GET a'), /^NOAUTH/)
})

for (const library of libraries) {
  test(`${library.name} goes on while each node is down`, async (t) => {
    const output = start(t, library)
    const acknowledged = (): string[] => output().match(/(?<=^acknowledged )\d+(?=\n)/gm) ?? []
    const doneAt = async (node: number): Promise<ReadonlySet<string>> =>
      new Set((await asRoot(redisPorts[node], `SMEMBERS done:${library.name}`)).split('\n'))
    const progressAt = (node: number): Promise<true> => {
      const count = acknowledged().length
      const isDone = async (): Promise<true | undefined> => {
        const done = await doneAt(node)
        return (
          acknowledged()
            .slice(count + 5)
            .some((number) => done.has(number)) || undefined
        )
      }
      return eventually('new jobs', isDone, deadlineMs).catch(() => assert.fail(output().slice(-6_000)))
    }
    await progressAt(0)
    // The master first, and then each next one that has not been killed yet.
    for (let left = [0, 1, 2]; left.length > 0;) {
      const master = await findMaster()
      const victim = left.includes(master) ? master : (left[0] ?? 0)
      left = left.filter((node) => node !== victim)
      await cluster.node(victim).end('SIGKILL')
      await progressAt((victim + 1) % 3)
      cluster.node(victim).start()
    }
    const [all, master] = [acknowledged(), await findMaster()]
    const countLost = async (): Promise<number | undefined> => {
      const done = await doneAt(master)
      const lostCount = all.filter((number) => !done.has(number)).length
      return lostCount <= (library.usesBlockingPop ? cluster.nodes.length : 0) ? lostCount : undefined
    }
    await progressAt(master)
    t.diagnostic(`${all.length} acknowledged, ${await eventually('all jobs', countLost, deadlineMs)} lost`)
    assert.doesNotMatch(output(), /stale read/)
  })
}

/** Returns a function that reads the output of the client and its worker. */
function start(t: TestContext, { name, client, worker }: Library): () => string {
  const variables = [`SENTINEL_PORTS=${sentinelPorts}`, `CA_FILE=${caFile}`, `DONE_KEY=done:${name}`]
  const logPaths = (worker === undefined ? [client] : [client, worker]).map((line, at) => {
    const logPath = join(directory, `${name}-${at}.log`)
    const started = new Program(['env', `--chdir=${programs}`, ...variables, ...line], { logPath })
    t.after(() => started.kill())
    return logPath
  })
  return () => logPaths.map((path) => readFileSync(path, 'utf8')).join('\n---\n')
}

/** Waits until all Sentinels name the node that leads. */
function findMaster(): Promise<number> {
  const look = async (): Promise<number | undefined> => {
    await asRoot(redisPorts[0], 'EXISTS probe')
    const named = await Promise.all(
      sentinelPorts.map((port) => asRoot(port, 'SENTINEL GET-MASTER-ADDR-BY-NAME orders')),
    )
    const at = redisPorts.findIndex((port) => named.every((address) => address === `127.0.0.1\n${port}`))
    return at >= 0 && (await asRoot(redisPorts[at], 'INFO replication')).includes('raft_role:leader')
      ? at
      : undefined
  }
  return eventually('master', look, deadlineMs)
}

function asRoot(port: number | undefined, line: string): Promise<string> {
  return ask(port, `--user root --pass secret ${line}`)
}

async function ask(port: number | undefined, line: string): Promise<string> {
  const args = ['--tls', '--cacert', caFile, '-p', `${port}`, ...line.split(' ')]
  return (await run('redis-cli', args, { timeout: deadlineMs })).stdout.trim()
}
