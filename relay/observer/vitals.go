package observer

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// vitalsAttempts allows for a node that is briefly slow, or has not learned of the observer yet.
const vitalsAttempts = 3

// Vitals is Ask for the nodes' vitals. It asks again before it reports that a node does not answer.
func (o *Observer) Vitals(ctx context.Context, nodes []etcdfence.NodeInfo) []Answer {
	question := func(etcdfence.NodeInfo) insight.Question { return insight.Question{Vitals: true} }
	answers := o.Ask(ctx, nodes, question)
	for range vitalsAttempts - 1 {
		if !slices.ContainsFunc(answers, func(a Answer) bool { return a.Err != nil }) || backoff.Sleep(ctx, 3*heardAfter) != nil {
			break
		}
		for i, a := range o.Ask(ctx, nodes, question) {
			if answers[i].Err != nil {
				answers[i] = a
			}
		}
	}
	return answers
}
