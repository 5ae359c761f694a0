// What systemd, Docker and the kubelet make of the files in packaging: they prepare a machine's files, and start one process.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Variable, variablesIn } from '../kubernetes/members.ts'
import { type Launch, type Machine, repository, type Variables } from './machines.ts'

/** A service, as `docker compose config` prints it. */
export interface Service {
  readonly environment: Variables
  readonly ports: readonly { readonly target: number; readonly published: string }[]
  readonly volumes: readonly { readonly type: string; readonly source: string; readonly target: string }[]
}

/** The fields of secrets, services and stateful sets that matter here. */
export interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data: Variables
  readonly spec: {
    readonly ports: readonly { readonly port: number }[]
    readonly template: { readonly spec: PodSpec }
  }
}

interface PodSpec {
  readonly securityContext: { readonly runAsUser: number; readonly fsGroup: number }
  readonly volumes: readonly {
    readonly name: string
    readonly secret: { readonly secretName: string; readonly defaultMode: number }
  }[]
  readonly containers: readonly {
    readonly command: readonly string[]
    readonly env: readonly Variable[]
    readonly lifecycle: {
      readonly preStop: { readonly httpGet: { readonly path: string; readonly port: string } }
    }
    readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
    readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
  }[]
}

const forwarder = `const [host, ...pairs] = process.argv.slice(1)
for (const [published, target] of pairs.map((pair) => pair.split(':').map(Number)))
  net.createServer((client) => stream.pipeline(client, net.connect(target, host), client, () => client.destroy()))
    .listen(published, () => console.log('published', published))`

/** The unit that is installed on the machine. */
export async function unitOf(machine: Machine): Promise<Launch> {
  const unit = pairsIn((await machine.run('cat /etc/systemd/system/quorate.service')).split('\n'))
  const { User: user = '', WorkingDirectory: directory = '', ExecStart: command = '' } = unit
  const file = await machine.run(`cat ${unit.EnvironmentFile?.replace(/^-/, '')}`)
  await machine.run(`install -d -o ${user} -m ${unit.StateDirectoryMode} /var/lib/${unit.StateDirectory}`)
  const variables = pairsIn([...(unit.Environment ?? '').split(' '), ...file.split('\n')])
  return { command: command.split(' '), variables, user, directory }
}

export async function containerOf(machine: Machine, { environment, volumes }: Service): Promise<Launch> {
  const [user = ''] = instruction('USER').split(':')
  const directory = instruction('WORKDIR')
  assert.ok(
    volumes.some(({ type, target }) => type === 'volume' && target === directory),
    'the data is in a volume',
  )
  for (const { type, source, target } of volumes)
    await machine.run(type === 'bind' ? `cp -a ${source} ${target}` : `install -d -o ${user} ${target}`)
  return { command: JSON.parse(instruction('CMD')) as string[], variables: environment, user, directory }
}

export function healthCheck(): string[] {
  return JSON.parse(instruction('HEALTHCHECK').replace(/^.*? CMD /, '')) as string[]
}

/** Forwards the published ports of the host to a container. */
export async function publish(host: Machine, container: Machine, { ports }: Service): Promise<void> {
  const pairs = ports.map(({ published, target }) => `${published}:${target}`)
  const command = ['node', '--eval', forwarder, container.address, ...pairs]
  const program = host.start({ command, variables: {}, user: '0', directory: '/' })
  for (const { published } of ports) await program.printed(`published ${published}`)
}

export async function podOf(machine: Machine, manifests: readonly Manifest[], name: string): Promise<Launch> {
  const pod = manifests.find(({ kind }) => kind === 'StatefulSet')?.spec.template.spec
  const container = pod?.containers[0]
  assert.ok(pod && container)
  const { runAsUser, fsGroup } = pod.securityContext
  for (const { name: volume, mountPath } of container.volumeMounts) {
    const secret = pod.volumes.find((each) => each.name === volume)?.secret
    const files = manifests.find(
      ({ kind, metadata }) => kind === 'Secret' && metadata.name === secret?.secretName,
    )
    await machine.run(`install -d -m 770 -g ${fsGroup} ${mountPath}`)
    for (const [file, content] of Object.entries(files?.data ?? {})) {
      const path = join(mountPath, file)
      machine.write(path, Buffer.from(content, 'base64'))
      await machine.run(`chgrp ${fsGroup} ${path} && chmod ${secret?.defaultMode.toString(8)} ${path}`)
    }
  }
  const variables = variablesIn(container.env, { 'metadata.name': name, 'metadata.namespace': 'data' })
  return { command: container.command, variables, user: String(runAsUser), directory: instruction('WORKDIR') }
}

/** The arguments of the last instruction of this name in the Containerfile. */
function instruction(name: string): string {
  const lines = readFileSync(join(repository, 'packaging/Containerfile'), 'utf8')
    .replaceAll('\\\n', '')
    .split('\n')
  const line = lines.findLast((each) => each.startsWith(`${name} `))
  assert.ok(line, `the Containerfile has no ${name}`)
  return line.slice(name.length + 1)
}

function pairsIn(lines: readonly string[]): Variables {
  const pairs = lines.map((line) => /^(\w+)=(.*)$/.exec(line)).filter((found) => found !== null)
  return Object.fromEntries(pairs.map(([, name, value]) => [name, value]))
}
