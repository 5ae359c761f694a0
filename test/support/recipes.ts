// The settings and the published ports of the recipes in packaging. test/clients/production renders them with the real tools.
import { readFileSync } from 'node:fs'
import { parse, parseAllDocuments } from 'yaml'
import { present } from '../../src/base/util/index.ts'
import { type Variable, variablesIn } from '../clients/kubernetes/members.ts'

type Variables = Readonly<Record<string, string>>

export interface RecipeMember {
  readonly variables: Variables
  /** The port of the node behind each one that clients can reach. */
  readonly clientPorts: ReadonlyMap<number, number>
  /** Undefined: nodes reach all ports of each other. */
  readonly peerPorts: readonly number[] | undefined
}

interface ComposeFile {
  readonly services: Record<string, { readonly environment: Variables; readonly ports: readonly string[] }>
}

interface Manifest {
  readonly metadata: { readonly name: string }
  readonly spec: {
    readonly ports?: readonly { readonly port: number }[]
    readonly template?: {
      readonly spec: { readonly containers: readonly { readonly env: readonly Variable[] }[] }
    }
  }
}

/** The three members of each recipe. Machines and containers are called n1 to n3. */
export function readRecipes(): Readonly<Record<string, readonly RecipeMember[]>> {
  const lines = read('packaging/quorate.env').matchAll(/^(\w+)=(.*)$/gm)
  const settings = Object.fromEntries([...lines].map(([, name, value]) => [name, value]))
  return {
    systemd: [1, 2, 3].map((number) => machine(settings, number)),
    Compose: containers(settings),
    'Kubernetes, plain': pods(),
    'Kubernetes with TLS': pods('tls/tls.yaml'),
    'Kubernetes for production': pods('production/production.yaml'),
  }
}

/** Its firewall follows the table of the manual. */
function machine(settings: Variables, number: number): RecipeMember {
  const rows = [...read('docs/operate/deploy.md').matchAll(/^\| ([\d, ]+)\|.*\|(.*)\|$/gm)]
  const portsFor = (whom: string): number[] =>
    rows.flatMap(([, ports = '', to = '']) => (to.includes(whom) ? ports.split(',').map(Number) : []))
  const variables = mapValues(settings, (value, name) => {
    const named = value.replaceAll('10.0.0.', 'n')
    return name === 'QUORATE_INITIAL_CLUSTER' ? named : named.replace('n1', `n${number}`)
  })
  return { variables, clientPorts: unchanged(portsFor('clients')), peerPorts: portsFor('nodes') }
}

function containers(settings: Variables): RecipeMember[] {
  const { services } = parse(read('packaging/compose.yaml'), { merge: true }) as ComposeFile
  return Object.values(services).map(({ environment, ports }) => ({
    variables: mapValues({ ...settings, ...environment }, (value) =>
      value.replace(/\$\{ADDRESS.*?\}/, 'host'),
    ),
    clientPorts: new Map(ports.map((pair) => pair.split(':').map(Number) as [number, number])),
    peerPorts: undefined,
  }))
}

function pods(...patches: readonly string[]): RecipeMember[] {
  const manifests = ['plain/quorate.yaml', ...patches].flatMap((file) =>
    parseAllDocuments(read(`packaging/kubernetes/${file}`)).map((document) => document.toJS() as Manifest),
  )
  const service = manifests.find(({ metadata }) => metadata.name === 'quorate-members')
  const ports = present(service?.spec.ports, 'the members have a service').map(({ port }) => port)
  const env = new Map<string, Variable>()
  for (const variable of manifests.flatMap(({ spec }) => spec.template?.spec.containers[0]?.env ?? []))
    env.set(variable.name, { ...env.get(variable.name), ...variable })
  return [0, 1, 2].map((ordinal) => ({
    variables: variablesIn([...env.values()], {
      'metadata.name': `quorate-${ordinal}`,
      'metadata.namespace': 'data',
    }),
    clientPorts: unchanged(ports),
    peerPorts: ports,
  }))
}

function unchanged(ports: readonly number[]): Map<number, number> {
  return new Map(ports.map((port) => [port, port]))
}

function mapValues(variables: Variables, change: (value: string, name: string) => string): Variables {
  return Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, change(value, name)]))
}

function read(path: string): string {
  return readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')
}
