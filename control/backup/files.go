package backup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/snapshot"
)

// fileError says why a file cannot be had until somebody does something about it.
type fileError struct {
	text    string
	missing bool
}

func (e *fileError) Error() string        { return e.text }
func (e *fileError) Is(target error) bool { return target == reconcile.ErrPermanent }

// withFile calls use for an object. A bucket on the same service is reached as the clusters' own is.
func (w *Worker) withFile(ctx context.Context, uri string, use func(store *s3segments.Store, key string) error) error {
	file, err := storeurl.Parse(uri)
	if err != nil || file.Path == "" {
		return &fileError{text: fmt.Sprintf("%q is not of the form s3://bucket/file.rdb", uri)}
	}
	folder, name := path.Split(path.Clean(file.Path))
	cfg := w.cfg.Store.At(file.Root() + folder)
	cfg.Cluster = ""
	store, err := s3segments.OpenStore(ctx, cfg)
	if err != nil {
		return w.judgeFile(ctx, uri, err)
	}
	defer store.Close()
	return w.judgeFile(ctx, uri, use(store, name))
}

// checkSet is snapshot.CheckSet for objects. An incomplete set is a fileError.
func (w *Worker) checkSet(ctx context.Context, uris []string) (listed bool, err error) {
	listed, err = snapshot.CheckSet(uris, func(manifest string) (stored []byte, err error) {
		err = w.withFile(ctx, manifest, func(store *s3segments.Store, key string) error {
			stored, err = snapshot.ReadStoredManifest(ctx, store, key)
			return err
		})
		if _, lasting := errors.AsType[*fileError](err); lasting {
			// A grant may cover only the data files. The import then checks their keys.
			return nil, nil
		}
		return stored, err
	})
	if errors.Is(err, snapshot.ErrIncompleteSet) {
		return false, &fileError{text: apiWording.Message(err)}
	}
	return listed, err
}

// judgeFile turns the answers that will stay the same into a fileError.
func (w *Worker) judgeFile(ctx context.Context, uri string, err error) error {
	if api, ok := errors.AsType[smithy.APIError](err); errors.Is(err, s3segments.ErrNotFound) || ok && api.ErrorCode() == "NoSuchBucket" {
		return &fileError{text: uri + " does not exist", missing: true}
	}
	if errors.Is(err, s3segments.ErrConfig) {
		return &fileError{text: fmt.Sprintf("%s: %v", uri, err)}
	}
	if errors.Is(err, s3segments.ErrDamaged) && s3segments.Classify(err) == s3segments.FaultDamaged {
		return &fileError{text: fmt.Sprintf("%s is damaged: %v", uri, err)}
	}
	copyIt := fmt.Sprintf("copy the file to %s/%s/ and use that URI", strings.TrimRight(w.cfg.Store.URL, "/"), imports)
	if unsigned, ok := errors.AsType[*s3segments.CredentialsError](err); ok && !storeurl.SameAccount(uri, w.cfg.Store.URL) {
		return &fileError{text: fmt.Sprintf("the control plane cannot read %s (%v): %s", uri, unsigned, copyIt)}
	}
	answer, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || answer.Response == nil {
		return err
	}
	switch status := answer.HTTPStatusCode(); {
	case status == http.StatusMovedPermanently:
		return &fileError{text: fmt.Sprintf("%s is in another region: %s", uri, copyIt)}
	case storeurl.ServiceOf(uri) != storeurl.S3:
		if (status == http.StatusForbidden || status == http.StatusUnauthorized) && w.reachesOwnStore(ctx) {
			return &fileError{text: fmt.Sprintf("the control plane may not read %s (%d): grant it read access, or %s", uri, status, copyIt)}
		}
	case status == http.StatusForbidden && w.reachesOwnStore(ctx):
		return &fileError{text: fmt.Sprintf("the control plane may not read %s, or it does not exist (403): grant it s3:GetObject, and kms:Decrypt if the file is "+
			"encrypted (see import_bucket_arns or snapshot_import in the AWS modules), or %s", uri, copyIt)}
	}
	return err
}

// imports is a folder that people can put files into. It is no name of a cluster.
const imports = "_imports"

// reachesOwnStore tells a bucket that refuses from credentials that do not hold just now.
func (w *Worker) reachesOwnStore(ctx context.Context) bool {
	cfg := w.cfg.Store
	cfg.Cluster = ""
	store, err := s3segments.OpenStore(ctx, cfg)
	if err != nil {
		return false
	}
	defer store.Close()
	return store.List(ctx, imports+"/", func(s3segments.ObjectInfo) error { return nil }) == nil
}
