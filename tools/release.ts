// Prepares a release in the current checkout: sets the version, dates the changelog's section "Unreleased", and commits both.
// It makes no tag, because the commit has yet to pass the checks.
//   npm run tool -- release VERSION
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'

interface Manifest {
  version: string
}

const usage = 'npm run tool -- release MAJOR.MINOR.PATCH'
const versionPattern = /^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}$/
/** The section of a release begins with these. */
const requiredHeadings: readonly string[] = ['Upgrade', 'What cannot be undone', 'New']

const [argument = '', ...others] = process.argv.slice(2)
if (argument === '--help') console.log(usage)
else if (!versionPattern.test(argument) || others.length > 0) refuse(`usage: ${usage}`)
else prepare(argument)

function prepare(version: string): void {
  const manifest: Manifest = JSON.parse(readFileSync('package.json', 'utf8'))
  const lock: Manifest & { packages: { '': Manifest } } = JSON.parse(
    readFileSync('package-lock.json', 'utf8'),
  )
  const changelog = readFileSync('CHANGELOG.md', 'utf8')
  if (version.localeCompare(manifest.version, 'en', { numeric: true }) <= 0)
    refuse(`the version must be above ${manifest.version}`)
  if (git('status', '--porcelain') !== '') refuse('commit or remove your changes first: see "git status"')
  checkUnreleased(changelog)

  manifest.version = version
  lock.version = version
  lock.packages[''].version = version
  const date = new Date().toISOString().slice(0, 10)
  writeFileSync('package.json', `${JSON.stringify(manifest, null, 2)}\n`)
  writeFileSync('package-lock.json', `${JSON.stringify(lock, null, 2)}\n`)
  writeFileSync('CHANGELOG.md', changelog.replace(/^## Unreleased$/m, `## ${version} (${date})`))
  git(
    'commit',
    '--all',
    '-m',
    `release: ${version}`,
    '-m',
    'CHANGELOG.md says how to upgrade and what is new.',
  )

  console.log(`Committed ${version}. Check, tag and pack it:
  .ci/run && npm run qualify
  git tag --annotate v${version} --message "Quorate ${version}"
  npm pack
Then add the tagged commit to test/processes/released.ts.`)
}

function checkUnreleased(changelog: string): void {
  const [, section = ''] = changelog.split(/^## /m)
  if (!section.startsWith('Unreleased\n')) refuse('the first section of CHANGELOG.md must be "## Unreleased"')
  const [, ...parts] = section.split(/^### /m)
  for (const [i, heading] of requiredHeadings.entries()) {
    const [title, ...lines] = (parts[i] ?? '').trim().split('\n')
    if (title !== heading || lines.length === 0)
      refuse(`part ${i + 1} of "Unreleased" in CHANGELOG.md must be "### ${heading}", with some text`)
  }
}

function git(...args: string[]): string {
  return execFileSync('git', args, { encoding: 'utf8' })
}

function refuse(reason: string): never {
  console.error(`release: ${reason}`)
  process.exit(2)
}
