/** One child of the supervisor of `--processes`: the main process of a node, or a role process. */
import { once } from 'node:events'
import { createNodeDisk } from '../../base/platform/index.ts'
import { noNode, QuorateError } from '../../base/util/index.ts'
import {
  configFromFlags,
  createEnvironment,
  mainConfigOf,
  processMemoryBytes,
  roleConfigOf,
  type Server,
  type ServerConfig,
  storedIdOf,
} from '../../server/main/index.ts'
import {
  childCommand,
  type FromChild,
  reportMs,
  type StartMessage,
  type ToChild,
} from './process-messages.ts'
import { readyStatusOf, runServer } from './run-server.ts'

export async function runSupervisedProcess(name: string): Promise<void> {
  if (process.channel === undefined)
    throw new QuorateError('flag-unknown', `only "quorate --processes" starts "quorate ${childCommand}"`)
  // Exit at once if the supervisor goes away during the start. After that, `runServer` handles it with an orderly stop.
  const abandoned = (): void => process.exit()
  process.on('disconnect', abandoned)
  const [start] = (await once(process, 'message')) as [StartMessage]
  const config = await configOf(start, name)
  if (!process.connected) abandoned()
  process.off('disconnect', abandoned)

  let otherBytes = 0
  let { restarts } = start
  process.on('message', (message: ToChild) => {
    if (message.kind === 'memory') otherBytes = message.otherBytes
    else if (message.kind === 'restarts') restarts = message.restarts
  })
  setInterval(() => tell({ kind: 'memory', bytes: processMemoryBytes() }), reportMs)
  const sharedMemory = { processCount: 1 + start.plan.processes.length, otherBytes: () => otherBytes }
  const server = await runServer(config, {
    ...createEnvironment(config, name),
    sharedMemory,
    restarts: () => restarts,
  })
  process.on('message', (message: ToChild) => {
    if (message.kind !== 'prepare-stop') return
    const answer = (): void => tell(message)
    // After an error, the stop must follow all the same.
    server.prepareStop(message.step).then(answer, answer)
  })
  const { group, redisDatabases: redis } = server.status()
  tell({
    kind: 'serving',
    status: readyStatusOf(server),
    hasLeader: group.leader !== noNode,
    isAlwaysWritable: redis?.mode === 'always-writable' && redis.isUndecided !== true,
  })
  if (config.roleProcess === undefined) reportMember(server, config)
}

async function configOf(
  { flags, plan, secret, isRedisConsistent }: StartMessage,
  name: string,
): Promise<ServerConfig> {
  const node = { config: configFromFlags(flags), plan, secret, isRedisConsistent }
  const planned = plan.processes.find((process) => process.name === name)
  if (planned === undefined) return mainConfigOf(node)
  const { dataDirectory } = node.config
  const member = await storedIdOf(createNodeDisk(), dataDirectory)
  if (member !== undefined) return roleConfigOf(node, planned, member)
  const advice = 'Remove this member, and add it again with an empty data directory'
  throw new QuorateError(
    'data-damaged',
    `${dataDirectory} has data of ${name}, but no file "identity". ${advice}`,
  )
}

function reportMember({ node, nodes }: Server, { processes = [] }: ServerConfig): void {
  const report = (): void => {
    const self = nodes.get(node.group.nodeId)
    // A removed member reports nothing: its role processes count as removed too, and the supervisor would delete their data.
    if (self === undefined) return
    const isAdmitting = processes.every((name) => self.processes?.includes(name))
    tell({ kind: 'member', isAdmitting, removed: nodes.list().removed })
  }
  nodes.onChange(report)
  report()
}

function tell(message: FromChild): void {
  if (process.connected) process.send?.(message, undefined, undefined, () => undefined)
}
