import { isQuorateError, type JsonShape, parseShaped } from '../../base/util/index.ts'
import { callNode, type Method, type NodeRpc, rpcKinds, serve, textCodec } from '../../cluster/rpc/index.ts'
import { mainProcessName } from '../config/index.ts'
import type { OwnProcess } from '../wiring/index.ts'
import { type Family, gauge } from './metric-text.ts'

interface ProcessReportsOptions {
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  processes(): readonly OwnProcess[]
  ownFamilies(isForOperators: boolean): Promise<readonly Family[]>
  /** Returns this process's status as plain JSON. */
  ownStatus(): unknown
}

const subjects = { metrics: 0, metricsForOperators: 1, status: 2 } as const
/** Within the ten seconds that Prometheus waits by default. */
const responseMsMax = 3_000

/** The metrics that a role process measures itself. All others are about keys, the cluster or the shared budgets. */
const ownMetrics = [
  /^(?:process|os_fd|etcd_disk_wal)_/,
  /^quorate_(?:wal|loop_lag|node|moved|damage|scrub|unrepaired|incomplete|peer|abandoned|oidc|tls)_/,
]
const metricsOfRole = {
  kafka: /^(?:kafka_|quorate_(?:topic|share_group|webhook|stream)_)/,
  redis: /^(?:redis_|quorate_redis_)/,
}
const mainIsUp = { labels: { process: mainProcessName }, value: 1 }
const familiesShape: JsonShape = {
  families: [{ name: 'string', help: 'string', type: 'string', samples: [{ labels: {}, value: 'string' }] }],
}

/** The request is one of `subjects`. The response is JSON, whose samples have strings as values, because JSON has no infinity. */
const reportProcess: Method<'node', number, string> = {
  kind: rpcKinds.processReport,
  target: 'node',
  idempotency: 'once',
  request: { encode: (subject) => Uint8Array.of(subject), decode: ([subject = subjects.metrics]) => subject },
  response: textCodec,
}

/** The metrics and the status of a member's role processes, which its main process serves with its own. */
export class ProcessReports {
  readonly #options: ProcessReportsOptions

  constructor(options: ProcessReportsOptions) {
    this.#options = options
    serve(options.rpc, reportProcess, async (subject) => {
      if (subject === subjects.status) return JSON.stringify(options.ownStatus())
      const families = await options.ownFamilies(subject === subjects.metricsForOperators)
      return JSON.stringify({ families }, (_, value) => (typeof value === 'number' ? String(value) : value))
    })
  }

  /** Adds the samples of the role processes, with the label `process`. Those of the main process stay as they are. */
  async withProcesses(own: readonly Family[], isForOperators: boolean): Promise<readonly Family[]> {
    const responses = await this.#askAll(isForOperators ? subjects.metricsForOperators : subjects.metrics)
    const merged = new Map(own.map((family) => [family.name, family]))
    for (const { name: process, text } of responses) {
      for (const family of text === undefined ? [] : decodeFamilies(text, process)) {
        const samples = [...(merged.get(family.name)?.samples ?? []), ...family.samples]
        merged.set(family.name, { ...family, samples })
      }
    }
    const up = responses.map(({ name, text }) => ({
      labels: { process: name },
      value: Number(text !== undefined),
    }))
    return [
      ...merged.values(),
      gauge('quorate_process_up', 'Whether a process of this node responds.', [mainIsUp, ...up]),
    ]
  }

  /** Returns the status of each role process by name, null if it does not respond. Undefined: there are no role processes. */
  async statuses(): Promise<Readonly<Record<string, unknown>> | undefined> {
    const responses = await this.#askAll(subjects.status)
    if (responses.length === 0) return undefined
    return Object.fromEntries(responses.map(({ name, text }) => [name, JSON.parse(text ?? 'null')]))
  }

  #askAll(subject: number): Promise<{ readonly name: string; readonly text: string | undefined }[]> {
    const { rpc, processes } = this.#options
    const ask = async ({ id }: OwnProcess): Promise<string | undefined> => {
      if (id === undefined) return undefined
      try {
        return (await callNode(rpc, id, reportProcess, subject, responseMsMax)) || undefined
      } catch (error) {
        if (!isQuorateError(error)) throw error
        return undefined
      }
    }
    return Promise.all(processes().map(async (process) => ({ name: process.name, text: await ask(process) })))
  }
}

/** The families that are the process's own, with its label. Error `frame-malformed`. */
function decodeFamilies(text: string, process: string): Family[] {
  const { families } = parseShaped<{ families: readonly Family[] }>(text, familiesShape, 'metrics')
  const ofRole = process.startsWith('kafka') ? metricsOfRole.kafka : metricsOfRole.redis
  return families
    .filter(({ name }) => [...ownMetrics, ofRole].some((pattern) => pattern.test(name)))
    .map((family) => ({
      ...family,
      samples: family.samples.map((sample) => ({
        ...sample,
        labels: { ...sample.labels, process },
        value: Number(sample.value),
      })),
    }))
}
