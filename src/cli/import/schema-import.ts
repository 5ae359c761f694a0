/** `quorate import --schemas`: the move from another schema registry. */
import { createNodeTime } from '../../base/platform/index.ts'
import { Progress, print, printMessage, shownText } from '../../base/terminal/index.ts'
import { QuorateError, utf8Encode } from '../../base/util/index.ts'
import { type RegistryCall, RegistryRequests } from '../../schemas/client/index.ts'
import { moveRegistry } from '../../schemas/move/index.ts'
import { type ClientArguments, invalid } from '../shared/client-arguments.ts'
import { clusterRegistry, sourceRegistry } from '../shared/registry-flags.ts'

const shownMax = 50

export async function runSchemaImport(args: ClientArguments): Promise<void> {
  args.exactly()
  const foreign = ['continue', 'merge', 'restore-ttls', 'skip-hash-check'].find((flag) => args.has(flag))
  if (foreign !== undefined)
    throw invalid(`--${foreign} is not for schemas; their import can simply be run again`)
  const time = createNodeTime()
  const open = (call: RegistryCall): RegistryRequests =>
    new RegistryRequests({ call, time, timeoutMs: args.timeoutMs })
  const [source, target] = [open(sourceRegistry(args, time)), open(clusterRegistry(args, time))]

  let copied = 0
  const progress = new Progress(() => `${copied} versions copied`)
  const moved = await moveRegistry({ source, target, onCopied: () => copied++ }).finally(() => progress.end())
  if ('problems' in moved) {
    printMessage(linesOf(moved.problems))
    const state =
      'The target stays in the mode IMPORT and takes no new schemas, so that none gets an id of old records'
    throw new QuorateError(
      'invalid-argument',
      `the move is not complete. ${state}. Mend the cause and run it again`,
    )
  }
  const { versionCount, subjectCount, mode, unreadable } = moved
  if (unreadable.length > 0)
    printMessage(
      `Quorate serves these schemas, but cannot decode or compare with them:\n${linesOf(unreadable)}`,
    )
  print(`All ${versionCount} versions of ${subjectCount} subjects are copied and verified.\n`)
  if (mode !== 'READWRITE')
    print(`The registry has the mode ${mode}, like the source. Set READWRITE to take new schemas.\n`)
}

/** Formats texts as indented lines. Control characters are escaped, because the texts come from another server. */
function linesOf(texts: readonly string[]): string {
  const more = texts.length > shownMax ? [`and ${texts.length - shownMax} more`] : []
  return [...texts.slice(0, shownMax), ...more].map((text) => `  ${shownText(utf8Encode(text))}\n`).join('')
}
