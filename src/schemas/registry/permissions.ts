import type { Caller, Operation } from './contract.ts'
import { errorCodes, Refusal } from './refusal.ts'

/** Whether the caller may do an operation on a subject. Without a subject, the operation is on the whole registry. */
export function may(caller: Caller, operation: Operation, subject: string | undefined): boolean {
  return caller.allows(operation, subject && topicOf(subject))
}

export function requirePermission(caller: Caller, operation: Operation, subject: string | undefined): void {
  if (may(caller, operation, subject)) return
  const resource = subject === undefined ? 'the cluster' : `the topic '${topicOf(subject)}'`
  throw denial(caller, `the permission ${operation} on ${resource}`)
}

export function denial({ user }: Caller, permission: string): Refusal {
  return user === undefined
    ? new Refusal(errorCodes.unauthenticated, `Log in as a user who has ${permission}`)
    : new Refusal(errorCodes.denied, `User '${user}' lacks ${permission}`)
}

/**
 * Returns the topic of a subject. Serializers name subjects TOPIC-key and TOPIC-value. Any other counts as a topic of its own
 * name.
 */
function topicOf(subject: string): string {
  return subject.replace(/(?<=.)-(?:key|value)$/, '')
}
