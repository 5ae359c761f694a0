// Follows docs/operate/deploy.md in each of its three ways, with the commands of the page and the files of the built package:
//   node --test --test-force-exit test/clients/production/deploy.ts
// Needs root, curl, etcdctl, kcat, redis-cli, kubectl and docker-compose. The last two only render the files; `launches.ts` then
// does the work of systemd, Docker and the kubelet.
import assert from 'node:assert/strict'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { parseAllDocuments } from 'yaml'
import { eventually, type Program } from '../../processes/harness.ts'
import { containerOf, healthCheck, type Manifest, podOf, publish, type Service, unitOf } from './launches.ts'
import { createNetwork, type Launch, type Machine, repository } from './machines.ts'

interface Member {
  readonly machine: Machine
  readonly launch: Launch
  /** How a client reaches it: the host, and the ports for etcd, Kafka, Redis and Sentinel. */
  readonly address: readonly [string, number, number, number, number]
}

const page = readFileSync(join(repository, 'docs/operate/deploy.md'), 'utf8')
const startDeadlineMs = 180_000
const usualPorts = [2379, 9092, 6379, 26379] as const

test('systemd', async (t) => {
  const addMachine = await createNetwork(t)
  const operator = await prepared(await addMachine('10.0.0.100'))
  const [certificates, install, context] = commandsOf('systemd')
  await operator.run(`${certificates}\n${context}`)
  const members: Member[] = []
  for (const number of [1, 2, 3]) {
    const machine = await addMachine(`10.0.0.${number}`)
    for (const name of ['tls', 'root-password', 'packaging'])
      cpSync(join(operator.root, 'home', name), join(machine.root, 'home', name), { recursive: true })
    const edit = `sed -i '/INITIAL_CLUSTER/! { s/=n1/=n${number}/; s/10.0.0.1/${machine.address}/ }' /etc/default/quorate`
    await machine.run(`${install}\n${edit}`)
    members.push({ machine, launch: await unitOf(machine), address: [machine.address, ...usualPorts] })
  }
  const programs = await serveWithOneDown(members, operator, (script) => operator.run(script))
  await operator.run(commandsOf('5. Back up').join('\n'))

  await operator.run(`${certificates} --days 1000`)
  const { machine } = members[0] as Member
  cpSync(join(operator.root, 'home/tls'), join(machine.root, 'home/tls'), { recursive: true })
  await machine.run('cp -r tls /etc/quorate && chown -R quorate /etc/quorate')
  const served = 'openssl s_client -connect 10.0.0.1:6379 | openssl x509 -noout -checkend $((900 * 86400))'
  await eventually('the renewed certificate', () => operator.run(served))
  assert.equal(programs[0]?.exit, undefined)
})

test('Compose', async (t) => {
  const addMachine = await createNetwork(t)
  const operator = await prepared(await addMachine('10.0.0.1'))
  await operator.run(`sudo() { "$@"; }
    docker() { docker-compose "$2" "$3" config --format json > rendered.json; }
    ${commandsOf('Compose').join('\n')}`)
  const { services } = JSON.parse(await operator.run('cat rendered.json')) as {
    services: Record<string, Service>
  }
  const hosts = Object.fromEntries(Object.keys(services).map((name, i) => [name, `10.0.0.${11 + i}`]))
  const members: Member[] = []
  for (const [name, service] of Object.entries(services)) {
    const machine = await addMachine(hosts[name] ?? '', hosts)
    await publish(operator, machine, service)
    const [etcd = 0, kafka = 0, redis = 0, sentinel = 0] = usualPorts.map((port) =>
      Number(service.ports.find(({ target }) => target === port)?.published),
    )
    const launch = await containerOf(machine, service)
    members.push({ machine, launch, address: [operator.address, etcd, kafka, redis, sentinel] })
  }
  const { machine, launch } = members[0] as Member
  const health = async () =>
    (await machine.start({ ...launch, command: healthCheck() }).ended(startDeadlineMs)).code
  assert.equal(await health(), 1)
  await serveWithOneDown(members, operator, (script) => operator.run(script))
  assert.equal(await health(), 0)
})

test('Kubernetes', async (t) => {
  const addMachine = await createNetwork(t)
  const names = [0, 1, 2].map((ordinal) => `quorate-${ordinal}`)
  const named = (suffix: string) =>
    Object.fromEntries(names.map((name, i) => [name + suffix, `10.0.0.${11 + i}`]))
  // Other namespaces know only the long names. The service leads to a pod that stays up.
  const everywhere = { ...named('.quorate-members.data.svc'), 'quorate.data.svc': '10.0.0.11' }
  const operator = await prepared(await addMachine('10.0.0.100', everywhere))
  const [commands = ''] = commandsOf('Kubernetes')
  await operator.run(`kubectl() {
      case "$*" in
        *secret*) command kubectl "$@" --dry-run=client --output yaml ;;
        *apply*) command kubectl kustomize "$5" ;;
      esac >> rendered.yaml
      echo --- >> rendered.yaml
    }
    ${commands}`)
  const manifests = parseAllDocuments(await operator.run('cat rendered.yaml')).flatMap(
    (document) => (document.toJS() as Manifest | null) ?? [],
  )
  for (const { spec } of manifests.filter(({ kind }) => kind === 'Service'))
    for (const wanted of usualPorts) assert.ok(spec.ports.some(({ port }) => port === wanted))
  const members: Member[] = []
  for (const [i, name] of names.entries()) {
    const machine = await addMachine(`10.0.0.${11 + i}`, { ...everywhere, ...named('.quorate-members') })
    const host = i === 0 ? 'quorate.data.svc' : `${name}.quorate-members.data.svc`
    members.push({ machine, launch: await podOf(machine, manifests, name), address: [host, ...usualPorts] })
  }
  const { machine: pod } = members[0] as Member
  const administer = async (script: string): Promise<string> => {
    const output = await pod.run(`kubectl() { shift 6; command "$@"; }
      ${commands.slice(commands.indexOf('quorate() {'))}\n${script}`)
    writeFileSync(join(operator.root, 'home/shop-password'), await pod.run('cat shop-password'))
    return output
  }
  const programs = await serveWithOneDown(members, operator, administer)
  const [container] =
    manifests.find(({ kind }) => kind === 'StatefulSet')?.spec.template.spec.containers ?? []
  const hook = container?.lifecycle.preStop.httpGet
  const port = container?.ports.find(({ name }) => name === hook?.port)?.containerPort
  const preStop = () => operator.run(`curl -sS 'http://${pod.address}:${port}${hook?.path}'`)
  assert.match(await preStop(), /^quorate-0 can stop/)

  // A pod loses its volume, and is replaced without a change of the manifests. Meanwhile the others must not stop.
  const lost = members[1] as Member
  programs[1]?.kill()
  await programs[1]?.ended(startDeadlineMs)
  await lost.machine.run(`find ${lost.launch.directory} -mindepth 1 -delete`)
  const refused = lost.machine.start(lost.launch)
  assert.equal((await refused.ended(startDeadlineMs)).code, 3)
  const url = `http://${pod.address}:${port}/can-stop`
  assert.match(await operator.run(`curl -sS ${url}`), /^keep quorate-0 running/)
  for (const [, command] of refused.stderr.matchAll(/"(quorate members .*?)"/g))
    await administer(`${command}`)
  await lost.machine.start(lost.launch).printed('ready to serve client requests', startDeadlineMs)
  await administer('quorate members can-stop quorate-0 --wait 2m')
})

/** Starts the members, adds the user of the page, and uses all three protocols, also while the last member is down. */
async function serveWithOneDown(
  members: readonly Member[],
  client: Machine,
  administer: (script: string) => Promise<string>,
): Promise<Program[]> {
  const start = async ({ machine, launch }: Member): Promise<Program> => {
    const program = machine.start(launch)
    await program.printed('ready to serve client requests', startDeadlineMs)
    assert.doesNotMatch(program.stderr, /configuration-note/)
    return program
  }
  const programs = await Promise.all(members.map(start))
  const [first, , last] = members
  assert.ok(first && last)
  const [addUser = '', write = ''] = commandsOf('3. Add a user for each program')
  const at = ({ address: [host, etcd, kafka, redis] }: Member, script: string): string =>
    script
      .replaceAll('10.0.0.1:2379', `${host}:${etcd}`)
      .replaceAll('10.0.0.1:9092', `${host}:${kafka}`)
      .replaceAll('-h 10.0.0.1 -p 6379', `-h ${host} -p ${redis}`)
  const etcdctl = 'etcdctl --endpoints https://10.0.0.1:2379 --cacert authority/ca.crt'
  const redisCli = 'redis-cli -h 10.0.0.1 -p 6379 --tls --cacert authority/ca.crt'
  const kcat = 'kcat -b 10.0.0.1:9092 -X ssl.ca.location=authority/ca.crt -X security.protocol=SSL'
  await assert.rejects(client.run(at(first, `${etcdctl} put a 1`)), /user name is empty/)
  assert.match(await client.run(at(first, `${redisCli} set a 1`)), /NOAUTH/)
  await assert.rejects(client.run(at(first, `${kcat} -L -m 1`)), /Failed to acquire metadata/)

  await administer(addUser)
  // An attempt that timed out may have created it.
  await administer('quorate topic create shop.orders --partitions 6 || quorate topic describe shop.orders')
  assert.equal(await client.run(at(last, write)), 'OK\n1\n')
  programs[2]?.kill()
  await eventually('a leader', () => administer('quorate put probe 1'), startDeadlineMs)
  assert.equal(await client.run(at(first, write)), 'OK\n2\n')

  // With one address, these find the other protocols by what the nodes advertise.
  const [host, port, , , sentinelPort] = first.address
  const asShop = 'REDISCLI_AUTH=$(cat shop-password) redis-cli --tls --cacert authority/ca.crt --user shop'
  const findMaster = `${asShop} -h ${host} -p ${sentinelPort} sentinel get-master-addr-by-name mymaster`
  assert.equal(await client.run(`set -- $(${findMaster}); ${asShop} -h $1 -p $2 llen shop:jobs`), '2\n')
  const login = `--endpoints https://${host}:${port} --ca-file authority/ca.crt --user shop --password-file shop-password`
  const read = `quorate consume shop.orders --from start --until-end ${login}; quorate redis ${login} llen shop:jobs`
  assert.match(await client.run(read), /^2 plums\n2 plums\n.*2\n$/)
  await assert.rejects(client.run(`quorate put other 1 ${login}`), /permission/)

  await start(last)
  assert.equal(await client.run(at(last, write)), 'OK\n3\n')
  await eventually(
    'healthy cluster',
    () => administer('quorate doctor --json || true').then(checkFindings),
    startDeadlineMs,
  )
  return programs
}

/** The disks and clocks of a test are not the concern of the files. */
function checkFindings(json: string): true {
  const { findings } = JSON.parse(json) as { findings: { level: string; check: string }[] }
  assert.deepEqual(
    findings.filter(
      ({ level, check }) =>
        level !== 'note' && !['slow-disk', 'disk-space', 'not-durable', 'clocks'].includes(check),
    ),
    [],
  )
  return true
}

async function prepared(operator: Machine): Promise<Machine> {
  await operator.run(`npm() { echo /opt; }\n${commandsOf('1. Prepare').join('\n')}`)
  return operator
}

/** The shell scripts below a heading of the page. */
function commandsOf(heading: string): string[] {
  const section = page.split(/^#{2,3} /m).find((text) => text.startsWith(`${heading}\n`)) ?? ''
  const scripts = [...section.matchAll(/^```sh\n(.*?)\n```$/gms)].map(([, script = '']) => script)
  assert.ok(scripts.length > 0, `the page has no commands below "${heading}"`)
  return scripts
}
