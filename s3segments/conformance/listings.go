package conformance

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/s3segments"
)

func list(ctx context.Context, s *s3segments.Store, prefix, after string) (keys []string, err error) {
	err = s.ListAfter(ctx, prefix, after, func(o s3segments.ObjectInfo) error {
		keys = append(keys, o.Key)
		return nil
	})
	return keys, err
}

// listOnly returns a folder's one object.
func listOnly(ctx context.Context, s *s3segments.Store) (only s3segments.ObjectInfo, err error) {
	err = s.List(ctx, "", func(o s3segments.ObjectInfo) error {
		only = o
		return nil
	})
	if err == nil && only.Key == "" {
		err = violated("a listing lacks a new object")
	}
	return only, err
}

func wantListing(ctx context.Context, s *s3segments.Store, prefix, after string, want []string) error {
	got, err := list(ctx, s, prefix, after)
	switch {
	case err != nil || slices.Equal(got, want):
		return err
	case len(got) == len(want):
		return violated("a listing is out of order, or has the wrong keys")
	}
	return violated("a listing of the prefix %q after %q has %d objects instead of %d", prefix, after, len(got), len(want))
}

func createAll(ctx context.Context, s *s3segments.Store, keys []string) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(16)
	for _, key := range slices.Backward(keys) {
		g.Go(func() error {
			_, err := create(ctx, s, key, 1)
			return err
		})
	}
	return g.Wait()
}

func checkListing(ctx context.Context, s *s3segments.Store) error {
	keys := []string{"a/1-1.json", "a/1.json", "a/3.json", "b/1.json"}
	if err := createAll(ctx, s, keys); err != nil {
		return err
	}
	for _, c := range []struct {
		prefix, after string
		want          []string
	}{{"", "", keys}, {"a/1", "", keys[:2]}, {"a/", keys[0], keys[1:3]}, {"a/", "a/2", keys[2:3]}} {
		if err := wantListing(ctx, s, c.prefix, c.after, c.want); err != nil {
			return err
		}
	}
	folders, err := s.Folders(ctx)
	if err == nil && !slices.Equal(folders, []string{"a", "b"}) {
		return violated("the folders a and b are listed as %q", folders)
	}
	return err
}

func checkPages(ctx context.Context, s *s3segments.Store) error {
	keys := make([]string, 1005)
	for i := range keys {
		keys[i] = fmt.Sprintf("%04d", i)
	}
	if err := createAll(ctx, s, keys); err != nil {
		return err
	}
	if err := wantListing(ctx, s, "", keys[0], keys[1:]); err != nil {
		return err
	}
	if err := s.Delete(ctx, keys...); err != nil {
		return err
	}
	return wantListing(ctx, s, "", "", nil)
}
