// Voters and the data member m1 in virtual time.
import { present, utf8Encode } from '../../src/base/util/index.ts'
import { type AccessRequest, planAccessChange } from '../../src/cluster/auth/index.ts'
import type { WiredNode } from '../../src/server/wiring/index.ts'
import { peerUrlOf, type StoryNode, WiredCluster } from './wired-cluster.ts'

export class DataMemberStory extends WiredCluster {
  readonly member: StoryNode

  static async begin(voterCount = 1, seed = 1): Promise<DataMemberStory> {
    const story = new DataMemberStory(voterCount, seed)
    await story.startAll()
    await story.until(() => story.wired(story.member).redis?.isStarting === false, 'the member serves')
    return story
  }

  private constructor(voterCount: number, seed: number) {
    super(voterCount, ['--redis-mode=always-writable'], seed)
    this.member = this.plan('m1', [`--join=${peerUrlOf('n1')}`])
  }

  wired({ wired }: StoryNode): WiredNode {
    return present(wired, 'the node runs')
  }

  restart(node: StoryNode, ...flags: readonly string[]): Promise<void> {
    if (node.machine.isRunning) this.crash(node)
    node.flags = flags
    return this.scheduler.complete(this.start(node))
  }

  /** Adds a user whose password is its name, and waits until running nodes have it. */
  async addUser(user: string, ...then: readonly AccessRequest[]): Promise<void> {
    const key = utf8Encode(user)
    const credentials = { scramSha256: { salt: key, iterations: 1, storedKey: key, serverKey: key } }
    const { catalog, access } = this.wired(this.node(0))
    for (const request of [{ kind: 'addUser', user, credentials } as const, ...then]) {
      const { changes } = planAccessChange(catalog, request, new Uint8Array(32))
      const options = { timeoutMs: 5_000, accessVersion: access.control.version }
      await this.scheduler.complete(catalog.commit(changes, options))
    }
    await this.scheduler.run(300)
  }

  enableAccessControl(): Promise<void> {
    return this.addUser('root', { kind: 'grantRole', user: 'root', role: 'root' }, { kind: 'enable' })
  }
}
