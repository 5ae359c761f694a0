// The ACL file of Redis: a line `user NAME RULE...` for each user. Quotes have no meaning in it.
import { rootUser } from '../../cluster/auth/index.ts'
import { passwordsIn, type Refusal, readSetUser } from './rules.ts'
import { excessOf, type HashedPassword, userAfter } from './user-rules.ts'

export interface AclFileUser {
  /** The number of the user's line, counted from 1. */
  readonly line: number
  readonly name: string
  /** The arguments of an ACL SETUSER that gives the user exactly the rules of its line. */
  readonly args: readonly string[]
  /** Whether the user can log in without a password. */
  readonly isOpen: boolean
}

/** All users, or the first problem with its line. Blank lines and comments are skipped. */
export function readAclFile(lines: readonly string[]): readonly AclFileUser[] | Refusal {
  const users = new Map<string, AclFileUser>()
  for (const [at, text] of lines.entries()) {
    if (/^[ \t]*(#|$)/.test(text)) continue
    const line = at + 1
    const user = readLine(text)
    if ('error' in user) return { error: `line ${line}: ${user.error.replace(/^ERR /, '')}` }
    const earlier = users.get(user.name)
    if (earlier !== undefined) return { error: `line ${line}: Line ${earlier.line} has the same user` }
    users.set(user.name, { ...user, line })
  }
  return [...users.values()]
}

function readLine(text: string): Omit<AclFileUser, 'line'> | Refusal {
  const [keyword = '', name, ...words] = text.split(/[ \t]+/).filter((word) => word !== '')
  if (keyword.toLowerCase() !== 'user' || name === undefined)
    return { error: "A line begins with 'user' and a name" }
  if (name === rootUser)
    return { error: "The user 'root' administers the cluster. Give this one another name" }
  const args = [name, 'reset', ...words.flatMap(withAdministration)]
  const read = readSetUser(args)
  if ('error' in read) return read
  const passwords = new Map(
    [...passwordsIn(read.rules)].map((password) => [password, placeholderFor(password)]),
  )
  const user = userAfter(undefined, read.rules, passwords)
  if ('error' in user) return user
  return excessOf(user) ?? { name: read.name, args, isOpen: user.isOn && user.isNopass }
}

/**
 * Rewrites `+@all` as `+@fast +@slow`. In a file of Redis, `+@all` includes the administrative commands, which it does not here.
 * The two categories do, because each command is fast or slow.
 */
function withAdministration(word: string): readonly string[] {
  return word.replace(/^(\(?)(?:\+@all|allcommands)(\)?)$/i, '$1+@fast +@slow$2').split(' ')
}

/** Returns a cheap placeholder for a hashed password. The dry run in `readLine` only needs to tell passwords apart. */
function placeholderFor(password: string): HashedPassword {
  return { hash: `>${password}`, credentials: { bcrypt: password } }
}
