import { assert, present, type SeededRandom } from '../../../base/util/index.ts'
import { SparseBytes } from './sparse-bytes.ts'

/** A sector survives a power cut as a whole or not at all. */
const sectorSize = 512

/** A change in the cache that is not durable yet. */
type FileChange =
  | {
      readonly kind: 'write'
      readonly position: number
      readonly bytes: Uint8Array
      readonly isLost: boolean
    }
  | { readonly kind: 'resize'; readonly size: number }

/** Which changes that are not durable survive a power cut: none, all, or a random part. */
export type Survival = 'nothing' | 'everything' | 'chance'

/** One file: its bytes on the medium, its bytes in the cache, and the changes between the two, oldest first. */
export class FileNode {
  readonly kind = 'file'
  durable: SparseBytes = new SparseBytes()
  cache: SparseBytes = new SparseBytes()
  #pending: FileChange[] = []
  /** Sequence number of the first pending change. */
  #pendingFirst = 0
  /** Lost writes that looked durable, and that no later durable write followed. A power cut still finds them in place. */
  #lostLast: FileChange[] = []

  write(position: number, bytes: Uint8Array): void {
    this.cache.write(position, bytes)
    this.#pending.push({ kind: 'write', position, bytes, isLost: false })
  }

  /** Marks the newest write as lost: no sync will write it to the medium. Returns its bytes. */
  loseNewest(): Uint8Array {
    const newest = present(this.#pending.pop(), 'a write is pending')
    assert(newest.kind === 'write', 'the newest change is a write')
    this.#pending.push({ ...newest, isLost: true })
    return newest.bytes
  }

  /** Writes misdirected bytes to a random place of this file on the medium. The cache does not show them. */
  overwrite(bytes: Uint8Array, random: SeededRandom): void {
    const sectors = Math.ceil(this.durable.size / sectorSize)
    const position = sectorSize * random.between(0, sectors)
    this.durable.write(position, bytes.subarray(0, this.durable.size - position))
  }

  clone(): FileNode {
    const copy = new FileNode()
    copy.durable = this.cache.clone()
    copy.cache = this.cache.clone()
    return copy
  }

  resize(size: number): void {
    this.cache.resize(size)
    this.#pending.push({ kind: 'resize', size })
  }

  /** Position behind the newest change. A sync makes the changes before its starting position durable. */
  get changeEnd(): number {
    return this.#pendingFirst + this.#pending.length
  }

  /** Makes all changes before `end` durable. */
  flush(end: number): void {
    for (const change of this.#take(end)) {
      if (change.kind === 'write' && change.isLost) this.#lostLast.push(change)
      else {
        apply(this.durable, change)
        // Writes of zeros only clear old data, from which a node cannot see that an earlier write is missing.
        if (change.kind === 'write' && change.bytes.some((byte) => byte !== 0)) this.#lostLast = []
      }
    }
  }

  /**
   * Applies a failed sync. The operating system marks the pages as clean, so later syncs skip them and succeed. Some changes
   * before `end` reach the medium, and the others never will. The cache shows them all.
   */
  loseDirty(end: number, random: SeededRandom): void {
    const lost = this.#take(end)
    applySome(this.durable, lost, random, 'chance')
  }

  /** Cuts the power. Some pending changes reach the medium, and the cache becomes a copy of the medium. */
  powerCut(random: SeededRandom, survival: Survival): void {
    for (const change of this.#lostLast.splice(0)) apply(this.durable, change)
    applySome(this.durable, this.#take(this.changeEnd), random, survival)
    this.cache = this.durable.clone()
  }

  #take(end: number): FileChange[] {
    const taken = this.#pending.splice(0, Math.max(0, end - this.#pendingFirst))
    this.#pendingFirst += taken.length
    return taken
  }
}

function apply(content: SparseBytes, change: FileChange): void {
  if (change.kind === 'write') content.write(change.position, change.bytes)
  else content.resize(change.size)
}

/**
 * Applies a random part of `changes` to the medium, as an interrupted write-back would:
 * - The file gets the size that it had after some number of the changes.
 * - Each sector gets the first n of its writes, with its own n. The cache writes whole sectors, so a later write to a sector
 *   never appears without the earlier ones.
 */
function applySome(
  content: SparseBytes,
  changes: readonly FileChange[],
  random: SeededRandom,
  survival: Survival,
): void {
  if (survival === 'nothing' || changes.length === 0) return
  if (survival === 'everything') {
    for (const change of changes) apply(content, change)
    return
  }
  const sizeChanges = random.chance(0.5) ? changes.length : random.between(0, changes.length + 1)
  const survivors = sectorSurvivors(changes, random)
  let size = content.size
  for (const [position, change] of changes.entries()) {
    if (change.kind === 'resize') {
      if (position >= sizeChanges) continue
      content.resize(change.size)
      size = change.size
      continue
    }
    if (position < sizeChanges) size = Math.max(size, change.position + change.bytes.length)
    forEachSector(change, (sector, first, end) => {
      const left = survivors.get(sector) ?? 0
      if (left === 0) return
      survivors.set(sector, left - 1)
      content.write(first, change.bytes.subarray(first - change.position, end - change.position))
    })
  }
  content.resize(size)
}

/** Draws how many writes to each sector survive. The chance differs between power cuts, so that all patterns occur. */
function sectorSurvivors(changes: readonly FileChange[], random: SeededRandom): Map<number, number> {
  const survivors = new Map<number, number>()
  for (const change of changes) {
    if (change.kind !== 'write') continue
    forEachSector(change, (sector) => survivors.set(sector, (survivors.get(sector) ?? 0) + 1))
  }
  const chance = random.pick([0, 0.1, 0.5, 0.9, 1])
  // In half of the power cuts the sectors are written in order up to some point. In the others the order is random.
  const isOrdered = random.chance(0.5)
  const sectors = [...survivors.keys()].sort((left, right) => left - right)
  let cut = false
  for (const sector of sectors) {
    cut = isOrdered ? cut || !random.chance(chance) : !random.chance(chance)
    const count = present(survivors.get(sector), 'the sector was counted')
    if (cut) survivors.set(sector, random.chance(0.5) ? 0 : random.between(0, count))
  }
  return survivors
}

function forEachSector(
  change: { readonly position: number; readonly bytes: Uint8Array },
  visit: (sector: number, first: number, end: number) => void,
): void {
  const end = change.position + change.bytes.length
  for (let first = change.position; first < end;) {
    const sector = Math.floor(first / sectorSize)
    const sectorEnd = Math.min(end, (sector + 1) * sectorSize)
    visit(sector, first, sectorEnd)
    first = sectorEnd
  }
}

export type DiskNode = FileNode | DirectoryNode

/** A change of names that the cache shows. The medium may not have it yet. */
type NameChange =
  | { readonly kind: 'link'; readonly name: string; readonly node: DiskNode }
  | { readonly kind: 'unlink'; readonly name: string }
  | { readonly kind: 'rename'; readonly from: string; readonly to: string; readonly node: DiskNode }
  | Move

/** A move between two directories. It is pending in both, and becomes durable as a whole when either is synced. */
interface Move {
  readonly kind: 'move'
  readonly source: DirectoryNode
  readonly from: string
  readonly target: DirectoryNode
  readonly to: string
  readonly node: DiskNode
  isDurable: boolean
}

/** One directory: its names on the medium, its names in the cache, and the changes between the two, oldest first. */
export class DirectoryNode {
  readonly kind = 'directory'
  durable: Map<string, DiskNode> = new Map()
  cache: Map<string, DiskNode> = new Map()
  #pending: NameChange[] = []
  #pendingFirst = 0

  link(name: string, node: DiskNode): void {
    this.#change({ kind: 'link', name, node })
  }

  unlink(name: string): void {
    this.#change({ kind: 'unlink', name })
  }

  rename(from: string, to: string): void {
    const node = present(this.cache.get(from), 'the renamed file exists')
    if (from !== to) this.#change({ kind: 'rename', from, to, node })
  }

  /** Moves a node of another directory here. */
  adopt(source: DirectoryNode, from: string, to: string): void {
    const node = present(source.cache.get(from), 'the moved directory exists')
    const move: Move = { kind: 'move', source, from, target: this, to, node, isDurable: false }
    applyMove('cache', move)
    for (const directory of [source, this]) directory.#pending.push(move)
  }

  get changeEnd(): number {
    return this.#pendingFirst + this.#pending.length
  }

  flush(end: number): void {
    for (const change of this.#take(end)) this.#persist(change)
  }

  /**
   * Cuts the power. The changes of names survive up to some point or, as on file systems that reorder them, in any subset. A
   * name may then vanish, return or keep its old spelling.
   */
  powerCut(random: SeededRandom, survival: Survival): void {
    const changes = this.#take(this.changeEnd)
    const isOrdered = random.chance(0.5)
    const end = random.between(0, changes.length + 1)
    const survives = (position: number): boolean => {
      if (survival !== 'chance') return survival === 'everything'
      return isOrdered ? position < end : random.chance(0.5)
    }
    for (const [position, change] of changes.entries()) {
      if (!survives(position)) continue
      // The power cut may have restored the cache of the other directory already.
      if (change.kind === 'move' && !change.isDurable) applyMove('cache', change)
      this.#persist(change)
    }
    this.cache = new Map(this.durable)
  }

  clone(): DirectoryNode {
    const copy = new DirectoryNode()
    for (const [name, node] of this.cache) {
      const child = node.clone()
      copy.cache.set(name, child)
      copy.durable.set(name, child)
    }
    return copy
  }

  #change(change: Exclude<NameChange, Move>): void {
    applyName(this.cache, change)
    this.#pending.push(change)
  }

  #persist(change: NameChange): void {
    if (change.kind !== 'move') applyName(this.durable, change)
    else if (!change.isDurable) {
      change.isDurable = true
      applyMove('durable', change)
    }
  }

  #take(end: number): NameChange[] {
    const taken = this.#pending.splice(0, Math.max(0, end - this.#pendingFirst))
    this.#pendingFirst += taken.length
    return taken
  }
}

function applyMove(layer: 'cache' | 'durable', { source, from, target, to, node }: Move): void {
  source[layer].delete(from)
  target[layer].set(to, node)
}

function applyName(names: Map<string, DiskNode>, change: Exclude<NameChange, Move>): void {
  if (change.kind === 'link') names.set(change.name, change.node)
  else if (change.kind === 'unlink') names.delete(change.name)
  else {
    // If the creation is not on the medium, `from` does not exist there, or it is the name of another file.
    if (names.get(change.from) === change.node) names.delete(change.from)
    names.set(change.to, change.node)
  }
}
