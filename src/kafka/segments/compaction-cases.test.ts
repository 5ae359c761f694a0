// Case files of compaction. The commands:
//   append [transaction=N] RECORD...   one batch. a=1 has a key and a value, a deletes its key, =1 has no key
//   segment [transaction=N] RECORD...  the same, as the first batch of a new segment
//   commit N, abort N                  ends a transaction
//   hours N                            time passes
//   trim OFFSET                        deletes earlier records
//   compact [SETTING=VALUE]...         compacts if that is due
//   read [OFFSET]                      the batches from there on, with the first and the last offset of each
//   open-files                         how many files are open
//   damage POSITION                    flips the bits of a byte in the first segment
//   snapshot                           saves the state of the partition group
//   restart                            the process ends, and the next one applies the log since the snapshot again
import assert from 'node:assert/strict'
import {
  CompactedPartition,
  partitionName,
  recordFrom,
} from '../../../test/support/broker/compacted-partition.ts'
import { type CaseHandler, runTestdata } from '../../../test/support/testdata.ts'
import { silentLogger } from '../../base/io/index.ts'
import { isQuorateError, QuorateError, SeededRandom, utf8Decode } from '../../base/util/index.ts'
import { createSimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import { readBatchHeader, readMarker, readRecords } from '../codec/index.ts'
import { PartitionFiles } from './partition-files.ts'

const minuteMs = 60_000

runTestdata('src/kafka/segments/testdata', createHandler)

function createHandler(): CaseHandler {
  const random = new SeededRandom(1)
  const disk = createSimulatedDisk({ random })
  const open = (): PartitionFiles =>
    new PartitionFiles({ disk: disk.mount(), logger: silentLogger, directory: '/events' })
  let files = open()
  const partition = new CompactedPartition()
  return async ({ name, args }) => {
    await partition.commit(files)
    switch (name) {
      case 'append':
      case 'segment': {
        const [first = ''] = args
        const isTransactional = first.startsWith('transaction=')
        const transaction = isTransactional ? Number(first.split('=')[1]) : undefined
        const records = args.slice(isTransactional ? 1 : 0).map(recordFrom)
        const offset = partition.append(records, { transaction, newSegment: name === 'segment' })
        return `offset ${offset}`
      }
      case 'commit':
      case 'abort':
        partition.end(Number(args[0]), name === 'commit')
        return ''
      case 'hours':
        // The group clock needs a command every few minutes.
        for (let minutes = 60 * Number(args[0]); minutes > 0; minutes -= 5) {
          partition.timeMs += 5 * minuteMs
          partition.apply({ kind: 'reserveProducerIds', count: 1 })
        }
        return ''
      case 'trim': {
        const trims = [{ partition: partitionName, startOffset: Number(args[0]) }]
        partition.apply({ kind: 'trim', trims })
        return ''
      }
      case 'compact': {
        const settings = Object.fromEntries(
          args.map((arg) => arg.split('=')).map(([key, value]) => [key, Number(value)]),
        )
        const result = await partition.compact(files, settings).catch((error: unknown) => {
          if (isQuorateError(error)) return error
          throw error
        })
        if (result instanceof QuorateError) return `${result.code}: ${result.message}`
        if (result === undefined) return 'nothing is due'
        const { segments, bytesBefore, bytesAfter, cleanEnd, problem } = result
        const text = `${segments} segments, ${bytesBefore} bytes before and ${bytesAfter} after, clean up to ${cleanEnd}`
        return problem === undefined ? text : `${text}: ${problem}`
      }
      case 'read':
        return (await partition.read(files, Number(args[0] ?? partition.state.startOffset)))
          .map(lineOf)
          .join('\n')
      case 'open-files':
        return String(disk.openFiles)
      case 'damage': {
        const [path = ''] = disk.paths('cached')
        disk.rot(path, { first: Number(args[0]), end: Number(args[0]) + 1 })
        return ''
      }
      case 'snapshot':
        partition.takeSnapshot()
        return ''
      case 'restart':
        await files.close()
        files = open()
        await partition.restart(files, random)
        return ''
      default:
        return assert.fail(`there is no command ${name}`)
    }
  }
}

function lineOf(batch: Uint8Array): string {
  const { baseOffset, lastOffset, isControl } = readBatchHeader(batch)
  const marker = isControl ? readMarker(batch) : undefined
  const records = readRecords(batch).map(({ offset, key, value }) => {
    const text = value === undefined ? '' : `=${utf8Decode(value)}`
    return `${offset} ${key === undefined ? '' : utf8Decode(key)}${text}`
  })
  const content = marker === undefined ? records.join(', ') : marker.isCommitted ? 'committed' : 'aborted'
  return `[${baseOffset}, ${lastOffset}] ${content}`.trimEnd()
}
