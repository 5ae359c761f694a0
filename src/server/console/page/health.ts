import type { ClusterReport, MemberReport, ReportedMember } from '../page-data.ts'
import { countOf, countText, durationText, listText, millisecondsText, sizeText } from './format.ts'

/**
 * The state of the cluster in words, with the next step of the operator. Pure: the same report gives the same words.
 */

/** `bad`: requests fail. `warning`: they will if nothing is done, or if one more thing fails. `hint`: could be better. */
export type Tone = 'good' | 'hint' | 'warning' | 'bad'

export interface Finding {
  readonly tone: Tone
  readonly title: string
  readonly text: string
  readonly next?: string
  /** A command that belongs to the next step. */
  readonly command?: string
}

export interface Health {
  readonly summary: Finding
  /** The worst first. */
  readonly findings: readonly Finding[]
}

/** How many entries a member may be behind, as under load, before the page warns. */
const lagMax = 10_000
const freeShareMin = 0.05
const quotaShareMax = 0.8
const loopLagMsMax = 1_000
const severity: Readonly<Record<Tone, number>> = { bad: 0, warning: 1, hint: 2, good: 3 }

export function nameOfMember({ name, id }: ReportedMember): string {
  return name === '' ? `the new member ${id.slice(0, 6)}` : name
}

/** Returns the member that claims to lead in the latest term. */
export function leaderOf({ members }: ClusterReport): ReportedMember | undefined {
  return members
    .filter(({ report }) => report?.role === 'leader')
    .sort((left, right) => (right.report?.term ?? 0) - (left.report?.term ?? 0))[0]
}

/** Entries that the member has not applied although the leader has committed them. */
export function lagOf(report: MemberReport, leader: ReportedMember | undefined): number {
  return Math.max((leader?.report?.commitIndex ?? report.commitIndex) - report.appliedIndex, 0)
}

export function healthOf(cluster: ClusterReport): Health {
  const leader = leaderOf(cluster)
  const voters = cluster.members.filter(({ isLearner }) => !isLearner)
  const working = voters.filter(({ silence }) => silence !== 'unreachable')
  const spare = working.length - (Math.floor(voters.length / 2) + 1)
  const findings = [
    ...aboutLeader(leader, voters, spare),
    ...cluster.members.flatMap((member) => aboutMember(member, leader, spare)),
    ...aboutGroups(cluster),
    ...aboutBackups(leader),
    ...aboutSize(voters.length),
  ].sort((left, right) => severity[left.tone] - severity[right.tone])
  return { summary: summaryOf(cluster, leader, spare, findings), findings }
}

function summaryOf(
  { members }: ClusterReport,
  leader: ReportedMember | undefined,
  spare: number,
  [worst]: readonly Finding[],
): Finding {
  const leads =
    leader === undefined
      ? 'There is no leader'
      : `${nameOfMember(leader)} leads in term ${leader.report?.term}`
  const tolerated =
    spare <= 0
      ? 'If one more member fails, writes stop'
      : `The cluster keeps working if ${spare === 1 ? 'one member fails' : `${spare} members fail`}`
  const { ageSeconds } = leader?.report?.backup ?? {}
  const saved = ageSeconds === undefined ? '' : ` The newest backup is ${durationText(ageSeconds)} old.`
  const text = (members.length === 1 ? `${leads}.` : `${leads}. ${tolerated}.`) + saved
  if (worst?.tone === 'bad') return { tone: 'bad', title: 'The cluster needs you', text }
  if (worst?.tone === 'warning') return { tone: 'warning', title: 'The cluster works, with a problem', text }
  const title = members.length === 1 ? 'The server works' : `All ${members.length} members work`
  return { tone: 'good', title, text }
}

function aboutBackups(leader: ReportedMember | undefined): Finding[] {
  const { isOverdue = false, isFailing = false } = leader?.report?.backup ?? {}
  if (!isOverdue && !isFailing) return []
  return [
    {
      tone: 'warning',
      title: isOverdue ? 'A backup is overdue' : 'The last backup has failed',
      text: 'A restore would lack all writes since the newest one.',
      next: 'This command names the cause:',
      command: 'quorate doctor',
    },
  ]
}

function aboutGroups({ groups }: ClusterReport): Finding[] {
  const { leaderless = 0, underReplicated = 0 } = groups ?? {}
  const next = 'The screen Replicas shows the nodes, and what is being repaired.'
  if (leaderless > 0) {
    const title = `No leader in ${countOf(leaderless, 'group')}`
    // If no replica is missing, the lack of a leader is only a handover.
    return [
      {
        tone: underReplicated > 0 ? 'bad' : 'warning',
        title,
        text: 'Their topics and Redis data take no writes.',
        next,
      },
    ]
  }
  const title = `Replicas are missing in ${countOf(underReplicated, 'group')}`
  return underReplicated === 0
    ? []
    : [{ tone: 'warning', title, text: 'They can bear fewer failures than they should.', next }]
}

function aboutLeader(
  leader: ReportedMember | undefined,
  voters: readonly ReportedMember[],
  spare: number,
): Finding[] {
  if (leader !== undefined) return []
  if (spare >= 0) {
    return [
      {
        tone: 'bad',
        title: 'The members are electing a leader',
        text: 'This takes a few seconds. Writes wait for the new leader meanwhile.',
        next: 'If it lasts longer, check that the members reach each other at their peer URLs.',
      },
    ]
  }
  const silent = voters.filter(({ silence }) => silence === 'unreachable').map(nameOfMember)
  const needed = Math.floor(voters.length / 2) + 1
  return [
    {
      tone: 'bad',
      title: `Writes are stopped: ${listText(silent)} ${silent.length === 1 ? 'does' : 'do'} not answer`,
      text: `This cluster needs ${needed} of its ${voters.length} members. Nothing that was acknowledged is lost.`,
      next:
        `Start ${silent.length === 1 ? 'it' : 'them'} again with the old arguments. ` +
        'If too many disks are lost for good, one member can continue alone:',
      command: 'quorate --force-new-cluster',
    },
  ]
}

function aboutMember(member: ReportedMember, leader: ReportedMember | undefined, spare: number): Finding[] {
  const name = nameOfMember(member)
  const { report } = member
  if (member.name === '') {
    return [
      {
        tone: 'hint',
        title: 'A new member has not started yet',
        // The server sends the addresses only after a login.
        text: `The cluster waits for it${member.peerUrls.length === 0 ? '' : ` at ${listText(member.peerUrls)}`}.`,
        next: 'Start it with an empty data directory and this flag:',
        command: '--initial-cluster-state existing',
      },
    ]
  }
  if (member.silence === 'unreachable') {
    if (leader === undefined) return []
    const consequence = member.isLearner
      ? 'It is a learner, so nothing depends on it.'
      : spare > 0
        ? `The others serve all requests, and ${countOf(spare, 'more member')} may fail.`
        : 'The others serve all requests. If one more fails, writes stop.'
    return [
      {
        tone: 'warning',
        title: `${name} does not answer`,
        text: consequence,
        next:
          'Look at the end of its log, and start it again with its old arguments. ' +
          'If its disk is lost, remove it and add a new one:',
        command: `quorate members remove ${member.id}`,
      },
    ]
  }
  return report === undefined ? [] : aboutReport(member, name, report, lagOf(report, leader))
}

function aboutReport(
  { id, isLearner }: ReportedMember,
  name: string,
  { problems, alarms, disk, store, loopLagMs }: MemberReport,
  lag: number,
): Finding[] {
  const findings: Finding[] = []
  const add = (tone: Tone, title: string, text: string, next?: string, command?: string): void => {
    findings.push({
      tone,
      title,
      text,
      ...(next !== undefined && { next }),
      ...(command !== undefined && { command }),
    })
  }
  const isDiskFull = problems.includes('the disk is full')
  if (alarms.includes('corrupt')) {
    add(
      'bad',
      `The state of ${name} is wrong`,
      'It serves no clients, and takes the right state from the leader by itself.',
      'Test the memory and the disk of its machine. Its log says more.',
    )
  }
  if (isDiskFull) {
    add(
      'bad',
      `The disk of ${name} is full`,
      'It refuses writes until there is space again.',
      'Free space outside of its data directory, or enlarge the disk. Never delete files inside of the directory.',
    )
  } else if (alarms.includes('noSpace')) {
    add(
      'bad',
      `The store of ${name} has reached its limit`,
      `Its limit is ${sizeText(store.quota)}. Until it shrinks, only deletes are accepted.`,
      'Delete keys and remove old revisions, or start the members with a higher limit:',
      '--quota-backend-bytes',
    )
  } else if (store.quota > 0 && store.used > quotaShareMax * store.quota) {
    const used = `It uses ${sizeText(store.used)} of ${sizeText(store.quota)}.`
    add(
      'warning',
      `The store of ${name} is nearly full`,
      used,
      'Remove old revisions, or raise --quota-backend-bytes.',
    )
  }
  if (!isDiskFull && disk !== undefined && disk.free < freeShareMin * disk.total) {
    const free = `${sizeText(disk.free)} of ${sizeText(disk.total)} are free.`
    add('warning', `The disk of ${name} is nearly full`, free, 'Free space, or enlarge the disk.')
  }
  if (problems.includes('the disk does not answer')) {
    add(
      'bad',
      `The disk of ${name} does not answer`,
      'Requests to this member fail. The others continue.',
      'Send clients to the other members. If the disk stays silent, stop the machine.',
    )
  }
  if (lag > lagMax) {
    add(
      'warning',
      `${name} is behind`,
      `It still has to apply ${countText(lag)} entries, and catches up by itself.`,
    )
  } else if (isLearner) {
    add(
      'hint',
      `${name} is a learner`,
      'It has all data, and does not count for the majority.',
      'Make it a full member when you want:',
      `quorate members promote ${id}`,
    )
  }
  if (loopLagMs > loopLagMsMax) {
    add(
      'warning',
      `${name} was busy`,
      `Within the last minute, requests waited up to ${millisecondsText(loopLagMs)} for its processor.`,
      'Look for very large requests, and for other programs on its machine.',
    )
  }
  return findings
}

function aboutSize(voters: number): Finding[] {
  if (voters === 1) {
    return [
      {
        tone: 'hint',
        title: 'There is no second copy',
        text: 'If the disk of this server is lost, so is the data.',
        next: 'Run three members, or save backups:',
        command: 'quorate backup save backup',
      },
    ]
  }
  if (voters % 2 === 1) return []
  return [
    {
      tone: 'hint',
      title: `${voters} members tolerate no more failures than ${voters - 1}`,
      text: 'A majority must stay, and with an even number it is larger.',
      next: 'Add one member.',
    },
  ]
}
