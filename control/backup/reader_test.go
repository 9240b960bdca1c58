package backup_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// closedBucket answers 403 for the bucket closed, as S3 does for somebody else's.
type closedBucket struct{ http.RoundTripper }

func (c closedBucket) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasPrefix(r.URL.Path, "/closed/") {
		return &http.Response{StatusCode: http.StatusForbidden, Header: http.Header{}, Body: http.NoBody, Request: r}, nil
	}
	return c.RoundTripper.RoundTrip(r)
}

func TestFilesOfOtherBuckets(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	c := b.config
	c.Store.Transport = closedBucket{&http.Transport{DisableKeepAlives: true}}
	files := []string{"s3://closed/a.rdb", "s3://absent/a.rdb", "s3://" + b.s3.Bucket + "/a.rdb"}
	refused, missing, err := backup.NewReader(c).CheckFiles(ctx, files)
	if err != nil || len(refused) != 1 || len(missing) != 2 || !strings.Contains(refused[0].Message, "grant it s3:GetObject") {
		t.Errorf("refused %v, missing %v, %v", refused, missing, err)
	}
	for _, file := range files {
		if err := backup.New(c).Initialize(ctx, "shop", 0, []string{file}, func(string) {}); !errors.Is(err, reconcile.ErrPermanent) {
			t.Errorf("%s would be tried again: %v", file, err)
		}
	}
	c.Store.SecretKey = "one that was replaced"
	if refused, _, err := backup.NewReader(c).CheckFiles(ctx, files); err == nil || len(refused) > 0 {
		t.Errorf("credentials may hold again: refused %v, %v", refused, err)
	}
}

func TestCleanUpKeepsTheRetention(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	must(t, b.initialize("shop"))
	_, db := b.node("shop", "--segment-age", "10ms")
	early := time.Now()
	for _, name := range []string{"a", "b", "c"} {
		testenv.Eventually(t, testenv.Patience, "another segment", func(ctx context.Context) error {
			must(t, db.Set(ctx, "k", name, 0).Err())
			if l, err := b.Log(ctx, "shop"); l.Bytes == 0 {
				return errors.Join(errors.New("none yet"), err)
			}
			return nil
		})
		_, err := b.Create(ctx, "shop", name, func(string) {})
		must(t, err)
	}
	must(t, b.Collect(ctx, "shop"))
	if p, err := b.Past(ctx, "shop", time.Hour); err != nil || p.From.IsZero() || p.From.After(early.Add(time.Millisecond)) || slices.Contains(p.Spare, "a") || len(p.Spare) == 0 {
		t.Errorf("by default, with a write before %v: %+v, %v", early, p, err)
	}
	_, err := b.cli.Put(ctx, "/redoubt/shop/parameters/log-retention", `{"value":"0"}`)
	must(t, err)
	must(t, b.Collect(ctx, "shop"))
	if p, err := b.Past(ctx, "shop", 0); err != nil || !p.From.After(early) || len(p.Spare) != 3 {
		t.Errorf("without a retention: %+v, %v", p, err)
	}
	if err := b.InitializeFrom(ctx, "copy", 0, reconcile.Origin{Cluster: "shop", At: early}, func(string) {}); !errors.Is(err, reconcile.ErrPermanent) {
		t.Errorf("a moment that is gone: %v", err)
	}

	err = backup.NewReader(b.config).CheckMoment(ctx, &spec.Cluster{RestoreFrom: "shop", RestoreAtSeq: 1})
	if err == nil || !strings.Contains(err.Error(), "can be restored to entries") {
		t.Errorf("an entry that is gone: %v", err)
	}
}

func TestBadFileFailsTheCreationByName(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	for name, content := range map[string]string{"empty": "", "truncated": "REDIS0011\xfa"} {
		key := name + ".rdb"
		_, err := b.s3.Client().PutObject(ctx, &s3.PutObjectInput{Bucket: &b.s3.Bucket, Key: &key, Body: strings.NewReader(content)})
		must(t, err)

		uri := "s3://" + b.s3.Bucket + "/" + key
		err = b.Initialize(ctx, name, 0, []string{uri}, func(string) {})
		if !errors.Is(err, reconcile.ErrPermanent) || !strings.Contains(err.Error(), uri) || strings.Contains(err.Error(), "/dev/fd") {
			t.Errorf("%s: got %v, want a permanent error that names %s", name, err, uri)
		}
	}
}
