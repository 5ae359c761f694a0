import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { MemoryAccess } from './kafka/memory-access.ts'
import { time } from './local-store.ts'
import { type LineClient, serveRedis } from './redis-lines.ts'

interface Served {
  readonly access: MemoryAccess
  readonly root: LineClient
  open(): Promise<LineClient>
  logIn(nameAndPassword: string): Promise<LineClient>
  /** The patterns of a user in ACL LIST. */
  patterns(name: string): Promise<string | undefined>
}

/** A Redis server with access control on. */
export async function serveWithUsers(
  t: TestContext,
  beforeChange?: (access: MemoryAccess) => void,
): Promise<Served> {
  const access = new MemoryAccess(time)
  await access.addUser('root', 'secret', ['root'])
  access.request({ kind: 'enable' })
  const change: MemoryAccess['change'] = (plan) => {
    beforeChange?.(access)
    return access.change(plan)
  }
  const { users: control, authenticator } = access
  const open = await serveRedis(t, {
    access: { control, authenticator, writer: { authenticator, change } },
  })
  const logIn = async (nameAndPassword: string): Promise<LineClient> => {
    const client = await open()
    assert.equal(await client.run(`AUTH ${nameAndPassword}`), '+OK')
    return client
  }
  const root = await logIn('root secret')
  const patterns = async (name: string): Promise<string | undefined> =>
    new RegExp(`user ${name} on (.*?) \\+@all`).exec(await root.run('ACL LIST'))?.[1]
  return { access, root, open, logIn, patterns }
}
