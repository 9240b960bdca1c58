package member

import "testing"

func TestSelectMetricsFindsEtcdsCollectors(t *testing.T) {
	all, err := selectMetrics(SyncDuration, HasLeader).Gather()
	if err != nil || len(all) != 2 || all[0].GetMetric()[0].GetHistogram() == nil || all[1].GetName() != HasLeader {
		t.Errorf("got %v, %v", all, err)
	}
}
