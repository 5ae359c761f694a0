import { Story } from '../../../test/support/gossip/story.ts'
import { runTestdata } from '../../../test/support/testdata.ts'

runTestdata('src/cluster/swim/testdata', () => {
  const story = new Story()
  return ({ name, args }) => story.run(name, args)
})
