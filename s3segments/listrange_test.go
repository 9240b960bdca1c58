package s3segments

import (
	"encoding/xml"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"sort"
	"strconv"
	"sync/atomic"
	"testing"
)

// The bucket exists only as a rule for its names: five million segments of so many entries each.
func TestListRangeAmongMillions(t *testing.T) {
	t.Parallel()
	const segments = 5_000_000
	for _, each := range []uint64{1, 7, 100_000} {
		name := func(i int) string { return "c/" + segmentKey(0, uint64(i)*each+1, uint64(i+1)*each, 1) }
		var names, requests atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			q := r.URL.Query()
			after := max(q.Get("start-after"), q.Get("continuation-token"))
			most, err := strconv.Atoi(q.Get("max-keys"))
			if err != nil {
				most = 1000
			}
			from := sort.Search(segments, func(i int) bool { return name(i) > after })
			to := min(from+most, segments)
			fmt.Fprintf(w, "%s<ListBucketResult><Name>bucket</Name><IsTruncated>%v</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", xml.Header, to < segments, name(to-1))
			for i := from; i < to; i++ {
				fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", name(i))
			}
			fmt.Fprint(w, "</ListBucketResult>")
			names.Add(int64(to - from))
			requests.Add(1)
		}))
		t.Cleanup(server.Close)
		store, err := OpenStore(t.Context(), Config{URL: "s3://bucket", Cluster: "c", Endpoint: server.URL, Region: "us-east-1", PathStyle: true, AccessKey: "a", SecretKey: "s"})
		if err != nil {
			t.Fatal(err)
		}
		end := segments * each
		for r, want := range map[Range]int{{0, 1}: 1, {end / 2, end/2 + 1}: 2, {end - 50*each, math.MaxUint64}: 51, {end + 1, math.MaxUint64}: 0} {
			infos, err := NewShard(store, 0).ListRange(t.Context(), r.First, r.Last)
			if n, asked := names.Swap(0), requests.Swap(0); err != nil || len(infos) != want || Holes(infos, r.First, min(r.Last, end)) != nil || n > 300 || asked > 8 {
				t.Errorf("%d entries each, %v: %d segments of %d names in %d requests, %v", each, r, len(infos), n, asked, err)
			}
		}
	}
}
