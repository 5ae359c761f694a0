/** What the supervisor of `--processes` and its children tell each other, over Node's IPC channel. */
import type { NodeId } from '../../base/util/index.ts'
import type { FlagValues, NodeProcesses, ProcessRestarts, StopStep } from '../../server/main/index.ts'

/** The command of a child. Its name follows, so that `ps` shows it. */
export const childCommand = 'supervised-process'
/** How often each side reports memory. A child's report also shows that it responds. */
export const reportMs = 250

/** The first message to a child. Flags travel here because they can have secrets, and their file can change before a restart. */
export interface StartMessage extends Omit<NodeProcesses, 'config'> {
  readonly kind: 'start'
  readonly flags: FlagValues
  readonly restarts: readonly ProcessRestarts[]
}

/** Asks for one step of an orderly stop. The child sends it back when the step is done. */
interface StepMessage {
  readonly kind: 'prepare-stop'
  readonly step: StopStep
}

export type ToChild =
  | StartMessage
  | StepMessage
  | { readonly kind: 'restarts'; readonly restarts: readonly ProcessRestarts[] }
  | { readonly kind: 'memory'; readonly otherBytes: number }

/** What the main process knows of its member. It is not sent while the cluster does not list the member. */
export interface MemberMessage {
  readonly kind: 'member'
  /** True if the cluster knows all role processes that the member wants, so that they can join. */
  readonly isAdmitting: boolean
  /** The nodes that were removed from the cluster. */
  readonly removed: readonly NodeId[]
}

export interface ServingMessage {
  readonly kind: 'serving'
  readonly status: string
  readonly hasLeader: boolean
  /** True if Redis database 0 is always-writable. False while that is undecided, as in a new cluster without a majority. */
  readonly isAlwaysWritable: boolean
}

export type FromChild =
  ServingMessage | { readonly kind: 'memory'; readonly bytes: number } | MemberMessage | StepMessage
