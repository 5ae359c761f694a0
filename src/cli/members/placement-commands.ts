import { setTimeout as sleep } from 'node:timers/promises'
import { emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { NodeView, PlacementView, SettingChanges } from '../../cluster/controller/index.ts'
import {
  decodePlacementViewResponse,
  encodeCancelMoveRequest,
  encodeConfigurePlacementRequest,
  encodeDrainRequest,
} from '../../etcd/codec/index.ts'
import { placementFlags, placementSettingsOf } from '../../server/main/index.ts'
import type { Flags } from '../shared/client-arguments.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { atFirstMember, callMember } from '../shared/member-flags.ts'
import { printJson, printLine, printTable } from '../shared/output.ts'

export const settingFlags: Flags = Object.fromEntries(
  placementFlags.map((name) => [name, { type: 'string' }]),
)

const mebibyte = 1024 * 1024
const pollMs = 500

/** `quorate placement settings`: changes those that are given, and prints all. */
export async function runSettings(args: KeyArguments): Promise<void> {
  const changes = placementSettingsOf(
    Object.fromEntries(placementFlags.map((name) => [name, args.text(name) ?? ''])),
  )
  args.exactly()
  if (Object.keys(changes).length > 0) await configure(args, changes)
  const { settings } = await placementView(args)
  if (args.isJson) return printJson(settings)
  const size = (bytes: number): string => (bytes % mebibyte === 0 ? `${bytes / mebibyte}MiB` : String(bytes))
  printTable(
    ['SETTING', 'VALUE'],
    [
      ['replicas', settings.replicas === 0 ? 'default' : String(settings.replicas)],
      ['repair-after', `${settings.repairAfterMs / 1_000}s`],
      ['move-rate', settings.moveRate === 0 ? 'no limit' : size(settings.moveRate)],
      ['split-bytes', size(settings.splitBytes)],
      ['split-writes', String(settings.splitLoad)],
      ['balancing', settings.isPaused ? 'paused' : 'on'],
    ],
  )
}

export async function runPause(args: KeyArguments, isPaused: boolean): Promise<void> {
  args.exactly()
  await configure(args, { isPaused })
}

export async function runCancel(args: KeyArguments): Promise<void> {
  const [group = ''] = args.exactly('GROUP')
  if (!/^\d{1,10}$/.test(group))
    throw new QuorateError('flag-invalid', `"${group}" is not the number of a group`)
  await callAny(args, '/quorate.Placement/Cancel', encodeCancelMoveRequest({ group: Number(group) }))
}

/** `quorate members drain`. The drain goes on in the cluster if this command is interrupted. */
export async function runDrain(args: KeyArguments, name: string): Promise<void> {
  const node = nodeIn(await placementView(args), name)
  if (node === undefined)
    throw new QuorateError('member-not-found', `"${name}" is neither a voter nor a data node`)
  await setDraining(args, node, !args.has('undo'))
  if (!args.has('undo') && !args.has('no-wait')) await awaitDrain(args, node)
}

/** Drains a node that is about to be removed, if it has replicas and responds. Resolves with its id if `name` is known. */
export async function drainForRemoval(args: KeyArguments, name: string): Promise<string | undefined> {
  const view = await placementView(args).catch((error: unknown) => {
    // The member runs etcd.
    if (!isQuorateError(error, 'unimplemented')) throw error
    return undefined
  })
  const node = view && nodeIn(view, name)
  const id = node?.id ?? (view && roleProcessIn(view, name))
  if (id === undefined || !view?.isActive) return id
  if (args.has('force'))
    await callAny(
      args,
      '/quorate.Placement/Drain',
      encodeDrainRequest({ id: BigInt(`0x${id}`), undo: false, abandon: true }),
    )
  // A role process or a silent node is not drained. An operator removes a role process only when its data is lost.
  if (node === undefined || node.silentSeconds > 0) return id
  try {
    await setDraining(args, node, true)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    // A refused drain is ignored: a removal needs fewer remaining nodes, and reports its own reason if it fails too.
    return node.id
  }
  await awaitDrain(args, node)
  return node.id
}

/** Returns the placement as the first member that responds sees it. Error `unimplemented` if that member runs etcd. */
export async function placementView(args: KeyArguments): Promise<PlacementView> {
  const response = await atFirstMember(args, (member) => member.call('/quorate.Placement/View', emptyBytes))
  return JSON.parse(decodePlacementViewResponse(response).json)
}

/** Waits until the node is drained, and prints a line whenever the progress changes. */
async function awaitDrain(args: KeyArguments, { id }: NodeView): Promise<void> {
  for (let shown = ''; ; await sleep(pollMs)) {
    const view = await placementView(args)
    const node = view.nodes.find((other) => other.id === id)
    if (node === undefined) throw new QuorateError('member-not-found', 'the member was removed meanwhile')
    if (!view.isMeasured) continue
    if (!node.isDraining) throw new QuorateError('cancelled', `the drain of ${node.name} was undone`)
    const moves = view.moves.filter(({ from }) => from.includes(node.name))
    const bytesLeft = moves.reduce((sum, { bytes, copiedBytes }) => sum + bytes - copiedBytes, 0)
    const isMoving = moves.some(({ isRunning, obstacle }) => isRunning && obstacle === '')
    const obstacle = isMoving ? '' : (moves[0]?.obstacle ?? '')
    const { name, replicas, hasRedisSlots } = node
    const line = progressText({ ...node, bytesLeft, obstacle })
    if (line !== shown && args.isJson) printJson({ name, replicas, bytesLeft, hasRedisSlots, obstacle })
    else if (line !== shown) printLine(line)
    if (replicas === 0 && !hasRedisSlots) return
    shown = line
  }
}

function progressText(node: NodeView & { readonly bytesLeft: number; readonly obstacle: string }): string {
  const { name, replicas, bytesLeft, obstacle } = node
  if (replicas === 0)
    return node.hasRedisSlots ? `${name}: always-writable Redis data is moving` : `${name} is drained`
  const left = `${replicas} ${replicas === 1 ? 'replica' : 'replicas'} and ${Math.ceil(bytesLeft / mebibyte)} MiB left`
  return `${name}: ${left}${obstacle === '' ? '' : `; waiting: ${obstacle}`}`
}

/** Finds a node by id or name. An id wins, because names need not be unique. */
function nodeIn({ nodes }: PlacementView, name: string): NodeView | undefined {
  const named = nodes.filter((node) => node.name === name)
  const node = nodes.find(({ id }) => id === name.toLowerCase().padStart(16, '0'))
  if (node === undefined && named.length > 1)
    throw new QuorateError('flag-invalid', `several members are called "${name}": give an id`)
  return node ?? named[0]
}

/** The id of the role process with this name or id. */
function roleProcessIn({ nodes }: PlacementView, name: string): string | undefined {
  const all = nodes.flatMap(({ processes = [] }) => processes.slice(1))
  return all.find((one) => one.name === name || one.id === name.toLowerCase().padStart(16, '0'))?.id
}

async function setDraining(args: KeyArguments, { id }: NodeView, isDraining: boolean): Promise<void> {
  await callAny(
    args,
    '/quorate.Placement/Drain',
    encodeDrainRequest({ id: BigInt(`0x${id}`), undo: !isDraining, abandon: false }),
  )
}

async function configure(args: KeyArguments, changes: SettingChanges): Promise<void> {
  const { replicas, repairAfterMs, moveRate, splitBytes, splitLoad: splitWrites, isPaused: paused } = changes
  await callAny(
    args,
    '/quorate.Placement/Configure',
    encodeConfigurePlacementRequest({ replicas, repairAfterMs, moveRate, splitBytes, splitWrites, paused }),
  )
}

/** Tries the endpoints in turn, since every call about placement may be repeated. */
async function callAny(args: KeyArguments, path: string, request?: Uint8Array): Promise<Uint8Array> {
  let failure: unknown
  for (const endpoint of args.endpoints) {
    try {
      return await callMember(args, endpoint, path, request)
    } catch (error) {
      failure = error
      if (
        !isQuorateError(
          error,
          'connect-failed',
          'connection-lost',
          'timeout',
          'outcome-unknown',
          'no-leader',
          'stopped',
        )
      )
        break
    }
  }
  throw failure
}
