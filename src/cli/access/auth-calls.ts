import type { MemberClient } from '../../sdk/client/index.ts'
import type { Flags } from '../shared/client-arguments.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { withMember } from '../shared/member-flags.ts'

/** Calls a method of etcdserverpb.Auth. */
export type AuthCall = (method: string, request: Uint8Array) => Promise<Uint8Array>

/** Reads the arguments, and returns the work for the connection. So a wrong argument is reported without a server. */
export type AccessCommand = (args: KeyArguments) => AccessWork | Promise<AccessWork>
type AccessWork = (call: AuthCall) => Promise<void>

export function accessCommand(
  flags: Flags,
  plan: AccessCommand,
): { readonly flags: Flags; run(args: KeyArguments): Promise<void> } {
  const callOf =
    (member: MemberClient): AuthCall =>
    (method, request) =>
      member.call(`/etcdserverpb.Auth/${method}`, request)
  return {
    flags,
    async run(args) {
      const work = await plan(args)
      await withMember(args, (member) => work(callOf(member)))
    },
  }
}
