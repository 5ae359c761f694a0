// Links between real processes that a test can cut.
import type { TestContext } from 'node:test'
import { CuttableProxy } from '../support/proxy.ts'
import type { ProcessNode } from './harness.ts'

export interface Links {
  /** In both directions. */
  cut(one: ProcessNode, other: ProcessNode): void
  heal(): void
}

/** Everything between these nodes passes a proxy from their next start on. */
export async function linkByProxies(
  t: Pick<TestContext, 'after'>,
  nodes: readonly ProcessNode[],
): Promise<Links> {
  const links: { readonly ends: readonly ProcessNode[]; readonly proxy: CuttableProxy }[] = []
  for (const from of nodes) {
    const addresses: string[] = []
    for (const to of nodes.filter((node) => node !== from)) {
      const proxy = new CuttableProxy(`127.0.0.1:${to.peerPort}`)
      t.after(() => proxy.close())
      addresses.push(`${to.name}=${await proxy.listen()}`)
      links.push({ ends: [from, to], proxy })
    }
    // Of a flag that is repeated, only the last value counts.
    from.flags = [...from.flags, '--peer-dial', addresses.join()]
  }
  return {
    cut: (one, other) => {
      for (const { proxy } of links.filter(({ ends }) => ends.includes(one) && ends.includes(other))) {
        proxy.isCut = true
        proxy.cutAll()
      }
    },
    heal: () => {
      for (const { proxy } of links) proxy.isCut = false
    },
  }
}
