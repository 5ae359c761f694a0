// `quorate doctor` against whole servers in this process, with disks in memory and real ports of 127.0.0.1.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { eventually, startProgram, temporaryDirectory } from '../../../test/processes/harness.ts'
import { freePorts } from '../../../test/support/ports.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { createCertificate, createMemoryDisk, createNodeTime } from '../../base/platform/index.ts'
import { formatId, SeededRandom } from '../../base/util/index.ts'
import { createMemoryBackend } from '../../replication/tables/index.ts'
import type { Finding } from '../../server/checkup/index.ts'
import {
  configFromFlags,
  createEnvironment,
  parseFlags,
  type Server,
  startServer,
} from '../../server/main/index.ts'
import { KeyArguments } from '../shared/key-arguments.ts'
import { probeAddress } from './address-probe.ts'
import { diagnose, reportLines } from './doctor.ts'

const dayMs = 86_400_000
const at = (port: number | undefined): string => `127.0.0.1:${port}`

async function start(t: TestContext, flags: readonly string[], clockAheadMs = 0): Promise<Server> {
  const config = configFromFlags(parseFlags(['--data-dir=memory', '--election-timeout=5000', ...flags], {}))
  const time = createNodeTime()
  t.mock.method(time, 'wallMs', () => Date.now() + clockAheadMs)
  const schedule = (finish: () => void): Promise<void> => Promise.resolve().then(finish)
  const server = await startServer(
    config,
    { failed: (error) => assert.fail(String(error)) },
    {
      ...createEnvironment(config),
      time,
      logger: silentLogger,
      disk: createMemoryDisk(),
      lock: async () => ({ release: () => Promise.resolve() }),
      openBackend: async () => createMemoryBackend({ schedule, random: new SeededRandom(0) }),
    },
  )
  t.after(() => server.stop())
  return server
}

/** The findings that do not depend on the speed of this machine. */
function shown(findings: readonly Finding[]): string[] {
  return findings
    .filter(({ check }) => !['slow-disk', 'flags'].includes(check))
    .map(({ level, check, nodes }) => `${level} ${check} ${nodes}`.trim())
}

test('the doctor checks voters and data nodes from one address, also while nodes are down', async (t) => {
  if (isLeftOut(t)) return
  const ports = await freePorts(21)
  const names = ['n1', 'n2', 'n3', 'd1']
  const portsOf = (name: string): number[] => ports.slice(5 * names.indexOf(name))
  const token = '--join-token=sixteen-characters'
  const flagsOf = (name: string): string[] => {
    const [client, peer, kafka, redis, shards] = portsOf(name).map(at)
    const voters = names.slice(0, 3).map((voter) => `${voter}=http://${at(portsOf(voter)[1])}`)
    return [
      ...[
        `--name=${name}`,
        token,
        '--redis-mode=always-writable',
        `--listen-client-urls=http://${client}`,
        `--listen-peer-urls=http://${peer}`,
      ],
      ...[
        `--listen-kafka-urls=${kafka}`,
        `--listen-redis-urls=${redis}`,
        `--listen-redis-cluster-urls=${shards}`,
      ],
      ...(name === 'd1'
        ? [`--join=http://${at(ports[1])}`, '--roles=kafka,redis']
        : [`--initial-cluster=${voters}`]),
    ]
  }
  const [n1, n2, n3] = await Promise.all([
    start(t, flagsOf('n1')),
    start(t, flagsOf('n2')),
    start(t, [...flagsOf('n3'), `--advertise-redis-urls=${at(ports[20])}`]),
  ])
  for (const { node } of [n1, n2, n3]) await node.published({ timeoutMs: 60_000 })
  await start(t, flagsOf('d1'), 60_000)
  for (const command of ['SADD jobs a b', 'SPOP jobs']) await n1.runRedis(command.split(' '), t.signal)
  const askAt = (name: string) =>
    diagnose(new KeyArguments([`--endpoints=${at(portsOf(name)[0])}`, '--timeout=60'], {}))
  const report = await eventually('all addresses', async () => {
    const report = await askAt('d1')
    return report.triedAddresses === 16 && report.checkedNodes.length === 4 ? report : undefined
  })
  const others = shown(report.findings).filter(
    (line) => !/clocks|redis-one-copy|group-|replicas-|last-majority|not-ready d1/.test(line),
  )
  assert.deepEqual(others, [
    'error address-unreachable n3',
    'warning redis-inexact n1',
    'note one-host n1,n2,n3',
  ])
  assert.equal(report.isHealthy, false)
  const text = reportLines(report).join('\n')
  assert.match(
    text,
    /^error address-unreachable: n3\n {2}Redis clients are told .*ECONNREFUSED.*\n {2}Set .*--advertise-redis-urls/m,
  )
  assert.match(text, /The clock of d1 is at least [56]\d{4} ms ahead/)
  assert.match(text, /^note redis-one-copy: .*n1/m)
  assert.match(text, /use SPOP in the always-writable database 0, .* undo each other\.$/m)
  assert.match(text, /^checked 4 of 4 nodes, tried 16 of their addresses: /m)
  t.diagnostic(text)

  const canStop = async (name: string, ...flags: string[]): Promise<string> => {
    const program = startProgram([
      'members',
      'can-stop',
      name,
      `--endpoints=${at(portsOf('d1')[0])}`,
      '--timeout=60',
      ...flags,
    ])
    return `${(await program.ended(120_000)).code} ${program.stdout}${program.stderr}`
  }
  assert.equal(await canStop('n3', '--wait=60s'), '0 n3 can stop: every group keeps its majority\n')

  await n3.stop()
  const degraded = shown((await askAt('n1')).findings)
  assert.ok(
    degraded.includes('warning node-down n3') && !degraded.join().includes('unreachable'),
    degraded.join(),
  )
  await eventually('note on the majority', async () =>
    shown((await askAt('n1')).findings).find((line) => /last-majority .*n1,n2$/.test(line)),
  )
  assert.match(await canStop('n2'), /^1 keep n2 running: /)
  await n2.stop()
  await eventually(
    'no leader',
    async () => shown((await askAt('n1')).findings).includes('error no-leader') || undefined,
  )
})

test('the doctor names a cut in one direction and a closed Sentinel port, and takes neither for a lost node', async (t) => {
  if (isLeftOut(t)) return
  const [closed, ...ports] = (await freePorts(13)).map(at)
  const voters = [0, 1, 2].map((index) => `n${index + 1}=http://${ports[4 * index]}`)
  const own = [[`--peer-dial=n3=${closed}`], [], [`--advertise-redis-sentinel-url=${closed}`]]
  const starts = own.map((flags, index) => {
    const [peer, client, redis, sentinel] = ports.slice(4 * index)
    return start(t, [
      ...[`--name=n${index + 1}`, `--initial-cluster=${voters}`, `--listen-peer-urls=http://${peer}`],
      ...[`--listen-client-urls=http://${client}`, '--listen-kafka-urls=', `--listen-redis-urls=${redis}`],
      `--listen-redis-sentinel-urls=${sentinel}`,
      ...flags,
    ])
  })
  const [n1 = assert.fail()] = await Promise.all(starts)
  const text = await eventually(
    'a check of all nodes',
    async () => {
      const report = await diagnose(new KeyArguments([`--endpoints=${ports[1]}`, '--timeout=60'], {}))
      return report.checkedNodes.length === 3 ? reportLines(report).join('\n') : undefined
    },
    60_000,
  )
  assert.match(text, /^error address-unreachable: \w+\n {2}Redis Sentinel clients are told .*ECONNREFUSED/m)
  const [, cutOff] =
    /^error peer-unreachable: (\w+)\n {2}The node cannot connect to \w+ at .*ECONNREFUSED/m.exec(text) ?? []
  // If n3 has won the election, n1 could not publish its name.
  assert.ok(cutOff === 'n1' || cutOff === formatId(n1.node.group.nodeId), text)
})

test('status and the doctor fail if their endpoints belong to different clusters', async (t) => {
  if (isLeftOut(t)) return
  const [one, same, other, closed, ...peers] = (await freePorts(6)).map(at)
  const ids: string[] = []
  for (const [index, clients] of [`http://${one},http://${same}`, `http://${other}`].entries()) {
    const { node } = await start(t, [
      ...[`--listen-client-urls=${clients}`, `--listen-peer-urls=http://${peers[index]}`],
      ...['--listen-kafka-urls=', '--listen-redis-urls='],
    ])
    ids.push(formatId(node.group.clusterId))
  }
  const flagsOf = (...endpoints: unknown[]): string[] => [`--endpoints=${endpoints}`, '--timeout=60']
  const [sound, mixed] = [flagsOf(one, same, closed), flagsOf(one, other, same, closed)]
  const places = new RegExp(`different clusters.*: ${ids[0]} at ${one}, ${same}; ${ids[1]} at ${other}\\.`)
  await t.test('doctor', async () => {
    const textOf = async (flags: string[]) =>
      reportLines(await diagnose(new KeyArguments(flags, {}))).join(' ')
    assert.doesNotMatch(await textOf(sound), /mixed-clusters/)
    assert.match(await textOf(mixed), new RegExp(`error mixed-clusters .*${places.source}`))
  })
  await t.test('status', async () => {
    assert.equal((await startProgram(['status', ...sound]).ended(60_000)).code, 0)
    const command = startProgram(['status', '--json', ...mixed])
    assert.equal((await command.ended(60_000)).code, 1)
    assert.match(command.stderr, places)
    assert.equal(JSON.parse(command.stdout).role, 'leader')
  })
})

test('the doctor reads the certificates of a node, and verifies those at its addresses', async (t) => {
  if (isLeftOut(t)) return
  const directory = temporaryDirectory(t)
  const [certificate, key] = [join(directory, 'cert.pem'), join(directory, 'key.pem')]
  const renew = (days: number): void => {
    const validity = {
      validFrom: new Date(Date.now() - dayMs),
      validUntil: new Date(Date.now() + days * dayMs),
    }
    const pair = createCertificate({ name: 'db', hosts: ['127.0.0.1'], use: 'server', ...validity })
    writeFileSync(certificate, pair.certificate)
    writeFileSync(key, pair.key)
  }
  renew(10.5)
  const [client, secure, peer, kafka, redis] = (await freePorts(5)).map(at)
  await start(t, [
    ...['--name=n1', `--cert-file=${certificate}`, `--key-file=${key}`, `--listen-peer-urls=http://${peer}`],
    ...[`--listen-client-urls=http://${client},https://${secure}`, `--listen-kafka-urls=ssl://${kafka}`],
    `--listen-redis-urls=rediss://${redis}`,
  ])
  const ask = (...flags: string[]) =>
    diagnose(new KeyArguments([`--endpoints=http://${client}`, '--timeout=60', ...flags], {}))
  const trusted = await ask(`--ca-file=${certificate}`)
  assert.deepEqual(shown(trusted.findings), ['warning certificate n1', 'note few-voters'])
  assert.deepEqual([trusted.triedAddresses, trusted.isHealthy], [4, false])
  assert.match(reportLines(trusted).join(), /--cert-file expires in 10 days/)
  const refused = (await ask()).findings.filter(({ problem }) => /self.signed/.test(problem))
  assert.deepEqual(
    refused.map(({ problem }) => problem.split(' ')[0]),
    ['etcd', 'Kafka', 'Redis'],
  )
  const command = startProgram([
    'doctor',
    '--json',
    `--endpoints=${secure}`,
    `--ca-file=${certificate}`,
    '--timeout=60',
  ])
  t.after(() => command.kill())
  assert.equal((await command.ended(120_000)).code, 1, command.stderr)
  assert.deepEqual(shown(JSON.parse(command.stdout).findings), shown(trusted.findings))
  renew(400)
  await eventually('renewal', async () => (await ask(`--ca-file=${certificate}`)).isHealthy || undefined)
})

for (const [kind, serve, cause] of [
  ['closes', (socket: Socket) => socket.end(), /closed without an answer/],
  ['is silent', () => undefined, /no answer within/],
  ['speaks HTTP', (socket: Socket) => socket.write('HTTP/1.1 400 Bad Request\r\n\r\n'), /does not speak/],
] as const)
  test(`an address at which something ${kind} does not work`, async (t) => {
    if (isLeftOut(t)) return
    const server = createServer((socket) => serve(socket.on('error', () => undefined).resume()))
    t.after(() => server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    for (const protocol of ['etcd', 'Kafka', 'Redis'] as const) {
      const address = { protocol, host: '127.0.0.1', port, isSecure: false }
      assert.match((await probeAddress(address, undefined, kind === 'is silent' ? 100 : 60_000)) ?? '', cause)
    }
  })
