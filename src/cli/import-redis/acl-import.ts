// `quorate import` for an ACL file. It checks the whole file, and then sends one ACL SETUSER for each user.
import { createReadStream, statSync } from 'node:fs'
import { print, printMessage, shownText } from '../../base/terminal/index.ts'
import { isQuorateError, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { type AclFileUser, readAclFile } from '../../redis/acl/index.ts'
import { bytesOf, errorText } from '../redis/reply-text.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { linesOf } from '../shared/input-text.ts'
import { findRedis } from '../shared/redis-address.ts'
import type { RedisConnection } from '../shared/redis-connection.ts'

const fileBytesMax = 16 * 1024 * 1024
/** A file without the extension .acl counts as an ACL file if its first user begins within this many bytes. */
const headBytes = 4_096

export async function isAclFile(path: string): Promise<boolean> {
  if (/^[^:]*\.acl$/i.test(path)) return true
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false
  const first = (await readLines(path, headBytes)).find((line) => !/^[ \t]*(#|$)/.test(line))
  return /^[ \t]*user[ \t]/i.test(first ?? '')
}

export async function runAclImport(args: ClientArguments): Promise<void> {
  const stray = ['merge', 'continue', 'restore-ttls'].find((flag) => args.has(flag))
  if (stray !== undefined) throw new QuorateError('flag-invalid', `--${stray} is not for an ACL file`)
  const users = await readUsers(args.text('from') ?? '')
  const { connection } = await findRedis(args, 'the target')
  try {
    for (const user of users) await setUser(connection, user, user === users[0])
  } finally {
    connection.close()
  }
  print(`imported ${users.length} ${users.length === 1 ? 'user' : 'users'}\n`)
}

async function readUsers(path: string): Promise<readonly AclFileUser[]> {
  const file = statSync(path, { throwIfNoEntry: false })
  if (file?.isFile() !== true) throw new QuorateError('file-not-found', '--from is not a regular file')
  if (file.size > fileBytesMax)
    throw new QuorateError('request-too-large', `an ACL file has at most ${fileBytesMax} bytes`)
  const users = readAclFile(await readLines(path, fileBytesMax))
  if ('error' in users)
    throw new QuorateError('invalid-argument', `${shownText(bytesOf(users.error))}. No user was changed`)
  if (users.length === 0) throw new QuorateError('invalid-argument', 'the ACL file has no user')
  return users
}

async function readLines(path: string, bytes: number): Promise<readonly string[]> {
  const lines: Buffer[] = []
  for await (const line of linesOf(createReadStream(path, { end: bytes - 1 }))) lines.push(line)
  return lines.flatMap((line) => line.toString('latin1').split('\r'))
}

async function setUser(connection: RedisConnection, user: AclFileUser, isFirst: boolean): Promise<void> {
  try {
    const answer = await connection.call('ACL', 'SETUSER', ...user.args)
    if (answer instanceof Error) throw new QuorateError('invalid-argument', errorText(answer))
  } catch (error) {
    if (!isQuorateError(error)) throw error
    const advice = isFirst ? '' : '. The earlier lines are imported, and the import can be repeated'
    throw new QuorateError(error.code, `line ${user.line}: ${error.message}${advice}`)
  }
  if (user.isOpen)
    printMessage(
      `line ${user.line}: the user ${shownText(utf8Encode(user.name))} needs no password in Redis\n`,
    )
}
