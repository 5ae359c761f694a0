// The commands of a view. FT.TAGVALS and the list of keys are here, and the others have their own files.
import { assert, type Steps, StringSet, sortInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { aggregate } from './aggregate-command.ts'
import type { Reader, View } from './contract.ts'
import { keepReadable } from './execution.ts'
import { expand } from './expansion.ts'
import { Hits } from './hits.ts'
import { infoOf } from './info-command.ts'
import { beyondLimit, limits, lookupUnits, orRefusal, Refused, Work } from './limits.ts'
import { docOf } from './postings.ts'
import { anyBytes } from './query.ts'
import { search } from './search-command.ts'
import { isVisible, type Part, type Snapshot } from './snapshot.ts'
import { tagTerm } from './terms.ts'

export function viewOf(snapshot: Snapshot, closed: () => void): View {
  let isOpen = true
  const open = (): Snapshot => {
    assert(isOpen, 'a view is used before it is closed')
    return snapshot
  }
  return {
    search: (args, reader) => orRefusal(search(open(), args, reader)),
    *aggregate(args, reader) {
      const result = yield* orRefusal(aggregate(open(), args, reader))
      return 'error' in result ? { reply: result } : result
    },
    tagValues: (field, reader) => orRefusal(tagValues(open(), field, reader)),
    *info(facts, reader) {
      const count = reader.mayRead === undefined ? snapshot.documentCount : yield* eachKey(open(), reader)
      return infoOf(open(), facts, reader, count)
    },
    *keys(reader) {
      const keys: string[] = []
      yield* eachKey(open(), reader, (key) => keys.push(key))
      return keys
    },
    close() {
      isOpen = false
      closed()
    },
  }
}

/** Visits the keys that the reader may read, and returns their number. */
function* eachKey(
  snapshot: Snapshot,
  { mayRead }: Pick<Reader, 'mayRead'>,
  visit?: (key: string) => void,
): Steps<number> {
  const [hits, work] = [Hits.take(snapshot.parts), new Work()]
  let count = 0
  for (const part of snapshot.parts) {
    hits.setAll(part.count)
    yield* keepReadable(snapshot, part, hits, mayRead, work)
    count += hits.count
    for (let at = 0; visit !== undefined && at < hits.count; at++) {
      visit(part.documents.keys.at(hits.docs[at] as number))
      if (work.spend(lookupUnits)) yield
    }
  }
  hits.release()
  return count
}

function* tagValues(snapshot: Snapshot, name: string, { mayRead }: Reader): Steps<Reply> {
  const field = snapshot.definition.fields.get(name)
  if (field?.type !== 'TAG') throw new Refused(field === undefined ? 'No such field' : 'Not a tag field')
  const namespace = tagTerm(field, '')
  const work = new Work(limits.workUnits)
  const seen = new StringSet()
  const tags: string[] = []
  function* hasReadable(part: Part, index: number): Steps<boolean> {
    const { store, first, end } = part.terms.postingsOf(index)
    for (let at = first; at < end; at++) {
      const doc = docOf(store.postings[at] as number)
      if (work.spend(2 * lookupUnits)) yield
      if (isVisible(snapshot, part, doc) && (mayRead?.(part.documents.keys.at(doc)) ?? true)) return true
    }
    return false
  }
  for (const part of snapshot.parts) {
    const indexes: number[] = []
    yield* expand(part, namespace, { kind: 'pattern', pattern: [anyBytes] }, work, (index) =>
      indexes.push(index),
    )
    for (const index of indexes) {
      const tag = part.terms.texts.at(index).slice(namespace.length)
      if (work.spend(lookupUnits + tag.length)) yield
      if (seen.has(tag) || !(yield* hasReadable(part, index))) continue
      seen.add(tag)
      if (tags.push(tag) > limits.tagValueCount)
        throw beyondLimit('FT.TAGVALS', limits.tagValueCount, 'values')
    }
  }
  return { set: yield* sortInSteps(tags, (one, other) => (one < other ? -1 : 1)) }
}
