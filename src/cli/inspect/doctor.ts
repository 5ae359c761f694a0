import { emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { decodeCheckResponse } from '../../etcd/codec/index.ts'
import { isOnThisMachine } from '../../sdk/client/index.ts'
import {
  type AddressCheck,
  type Checkup,
  type Finding,
  findingsOf,
  planAddresses,
  unreachableFinding,
} from '../../server/checkup/index.ts'
import { exitCode } from '../exit-codes.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { atFirstMember, endpointOf } from '../shared/member-flags.ts'
import { printJson, printLine } from '../shared/output.ts'
import { probeAddress } from './address-probe.ts'
import { findMixedClusters } from './mixed-clusters.ts'

/** The limit of concurrent probes. */
const attemptsMax = 64

/** The output of --json. */
interface Report {
  /** True if there is no error and no warning. */
  readonly isHealthy: boolean
  readonly nodeCount: number
  readonly checkedNodes: readonly string[]
  readonly triedAddresses: number
  readonly findings: readonly Finding[]
}

/** Prints what is unsafe or broken in a running cluster. The exit code is 1 after an error or a warning. */
export async function runDoctor(args: KeyArguments): Promise<void> {
  args.exactly()
  const report = await diagnose(args)
  if (args.isJson) printJson(report)
  else for (const line of reportLines(report)) printLine(line)
  if (!report.isHealthy) process.exitCode = exitCode.failed
}

/** Asks the cluster for its checkup, and probes its addresses. Errors: those of a call to a member. */
export async function diagnose(args: KeyArguments): Promise<Report> {
  const [{ checkup, address }, mixed] = await Promise.all([askCluster(args), findMixedClusters(args)])
  const { findings: wrong, attempts } = planAddresses(
    checkup,
    await isOnThisMachine(endpointOf(args, address)),
  )
  const findings = findingsOf(checkup, [
    ...(mixed ? [mixed] : []),
    ...wrong,
    ...(await tryAddresses(args, attempts)),
  ])
  return {
    isHealthy: findings.every(({ level }) => level === 'note'),
    nodeCount: checkup.nodes.length,
    checkedNodes: checkup.nodes.flatMap(({ name, facts }) => (typeof facts === 'string' ? [] : [name])),
    triedAddresses: attempts.length,
    findings,
  }
}

export function reportLines({ nodeCount, checkedNodes, triedAddresses, findings }: Report): string[] {
  const counts = (['error', 'warning', 'note'] as const).map((level) =>
    countText(findings.filter((finding) => finding.level === level).length, level),
  )
  const checked = `${checkedNodes.length} of ${countText(nodeCount, 'node')}`
  return [
    ...findings.flatMap(({ level, check, nodes, problem, remedy }) => [
      `${level} ${check}${nodes.length > 0 ? `: ${nodes.join(', ')}` : ''}`,
      `  ${problem}`,
      `  ${remedy}`,
      '',
    ]),
    `checked ${checked}, tried ${triedAddresses} of their addresses: ${counts.join(', ')}`,
  ]
}

export async function askCluster(
  args: KeyArguments,
): Promise<{ readonly checkup: Checkup; readonly address: string }> {
  try {
    return await atFirstMember(args, async (member, address) => {
      const { json } = decodeCheckResponse(await member.call('/quorate.Members/Check', emptyBytes))
      return { checkup: JSON.parse(json), address }
    })
  } catch (error) {
    if (!isQuorateError(error, 'unimplemented')) throw error
    throw new QuorateError(
      'unimplemented',
      'the server cannot be checked: it is etcd, or an older release of Quorate',
    )
  }
}

async function tryAddresses(args: KeyArguments, addresses: readonly AddressCheck[]): Promise<Finding[]> {
  const tls = args.tlsFiles()
  const findings: Finding[][] = addresses.map(() => [])
  const open = addresses.entries()
  const work = async (): Promise<void> => {
    for (const [at, address] of open) {
      const cause = await probeAddress(address, tls, args.timeoutMs)
      if (cause !== undefined) findings[at] = [unreachableFinding(address, cause)]
    }
  }
  await Promise.all(Array.from({ length: attemptsMax }, work))
  return findings.flat()
}

function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}
