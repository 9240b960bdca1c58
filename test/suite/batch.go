package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// batchSize keeps batches short enough for the jobs of a queue to end at about the same time.
const batchSize = 8

// batched combines the jobs that the plan does not name. For a small package, the go command spends about a quarter
// of the CPU time on loading and hashing the dependencies, which a batch does once. Its packages run one at a time.
//
// The plan's jobs stay apart, because -gcflags applies to every named package, and would recompile their dependants.
func batched(jobs []job, plan []rule) []job {
	var rest []job
	small := map[bool][]job{} // by their use of the race detector
	for _, j := range jobs {
		if j.kind == concurrent && j.run == "" && j.skip == "" && !slices.Contains(plan, j.rule) {
			small[j.race] = append(small[j.race], j)
		} else {
			rest = append(rest, j)
		}
	}
	for _, race := range []bool{true, false} {
		for members := range slices.Chunk(small[race], batchSize) {
			j := members[0]
			if len(members) > 1 {
				j = job{race: race, short: j.short, members: members, title: fmt.Sprintf("%s and %d more", j.name(), len(members)-1)}
			}
			rest = append(rest, j)
		}
	}
	return rest
}

// splitBatch returns a result for each member of a finished batch. A member passes only if go test says so.
// The output that belongs to no package, such as the compiler's, goes to the first that failed.
func splitBatch(members []job, module string, events []byte) []result {
	results, own := make([]result, len(members)), make([]bytes.Buffer, len(members))
	for i, j := range members {
		results[i] = result{job: j, inBatch: true, err: errors.New("did not pass")}
	}
	var shared bytes.Buffer
	for line := range bytes.Lines(events) {
		var e event
		i := -1
		if json.Unmarshal(line, &e) == nil {
			i = slices.IndexFunc(members, func(j job) bool { return j.pkg == strings.TrimPrefix(e.Package, module+"/") })
		}
		if i < 0 {
			shared.Write(line)
			continue
		}
		own[i].Write(line)
		if e.Test == "" && e.ends() {
			results[i].wall = seconds(e.Elapsed)
			if e.Action != "fail" { // a package without tests in this build is skipped
				results[i].err = nil
			}
		}
	}
	for i := range results {
		r := &results[i]
		if r.outcome = readEvents(&own[i]); r.err != nil {
			r.output = readEvents(&shared).output + r.output
		}
	}
	return results
}
