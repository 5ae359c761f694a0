import { Story } from '../../../test/support/raft/story.ts'
import { runTestdata } from '../../../test/support/testdata.ts'

runTestdata('src/replication/raft/testdata', () => {
  const story = new Story()
  return ({ name, args }) => story.run(name, args)
})
