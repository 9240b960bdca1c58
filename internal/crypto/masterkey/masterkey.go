// Package masterkey wraps small secrets under a key that the operator keeps: one of AWS KMS, or one in
// a file. What is wrapped can lie beside the data that it protects.
//
// Keys are named as --encryption-key takes them:
//
//	awskms:arn:aws:kms:eu-central-1:111122223333:key/1234abcd-...
//	file:/etc/redoubt/key
//
// A file can hold several keys, see [File]. Only the regions of the given ARNs are asked, whichever replica of a
// multi-Region key has wrapped a secret.
//
// A secret is bound to pairs of words, KMS's encryption context, and unwraps with the same only.
package masterkey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

var (
	// ErrConfig: what was named is no key.
	ErrConfig = errors.New("unusable encryption key")
	// ErrMissing: a secret is wrapped by a key that was not given.
	ErrMissing = errors.New("the encryption key is missing")
	// ErrRefused: the key may not be used, is no more, or has not wrapped this. Other errors may pass.
	ErrRefused = errors.New("the encryption key was rejected")
)

// MaxSecret is how many bytes can be wrapped: KMS takes no more.
const MaxSecret = 4096

// Wrapped is a secret under a master key.
type Wrapped struct {
	Key  string `json:"key"` // see Keys.ID
	Blob []byte `json:"blob"`
}

// key is one master key.
type key interface {
	id() string
	// opens tells whether it unwraps what the key of an id has wrapped.
	opens(id string) bool
	wrap(ctx context.Context, secret []byte, bound map[string]string) ([]byte, error)
	unwrap(ctx context.Context, blob []byte, bound map[string]string) ([]byte, error)
}

// Keys are master keys: the first wraps, any unwraps. Nil is none. They are safe for concurrent use.
type Keys struct {
	all    []key
	specs  []string
	unread []string // why former keys were skipped
}

// Open reads the keys that specs name; KMS is not asked yet. Without any it returns nil. Error: ErrConfig.
func Open(specs []string) (*Keys, error) { return openAll(specs, len(specs)) }

// OpenWithFormer is Open for a cluster's key followed by its former ones. It skips a former key whose file cannot be
// read, so that only the secrets under that key fail to unwrap.
func OpenWithFormer(specs []string) (*Keys, error) { return openAll(specs, 1) }

// openAll skips the unreadable files after some required keys.
func openAll(specs []string, required int) (*Keys, error) {
	if len(specs) == 0 {
		return nil, nil
	}
	keys := &Keys{specs: specs}
	for i, spec := range specs {
		k, err := open(strings.TrimSpace(spec))
		if _, isFile := Path(spec); err != nil && isFile && i >= required {
			keys.unread = append(keys.unread, err.Error())
		} else if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
		keys.all = append(keys.all, k...)
	}
	return keys, nil
}

// Path returns the file that a key's name refers to, if any.
func Path(spec string) (path string, isFile bool) {
	kind, path, _ := strings.Cut(strings.TrimSpace(spec), ":")
	return path, strings.EqualFold(kind, "file")
}

// Unread says why OpenWithFormer has skipped keys, or is "".
func (k *Keys) Unread() string {
	if k == nil {
		return ""
	}
	return strings.Join(k.unread, "; ")
}

func open(spec string) ([]key, error) {
	switch kind, rest, _ := strings.Cut(spec, ":"); strings.ToLower(kind) {
	case "awskms":
		return openKMS(rest)
	case "arn":
		return openKMS(spec)
	case "file":
		f, err := ReadFile(rest)
		return f.keys, err
	}
	// Not quoted: somebody may have given the key itself.
	return nil, errors.New("specify it as awskms:ARN or file:PATH")
}

// ID names the key that wraps, the same on every machine: awskms:ARN, or file# and a fingerprint that tells nothing
// of the key. It is "" without keys.
func (k *Keys) ID() string {
	if k == nil {
		return ""
	}
	return k.all[0].id()
}

// ARN is that of the key that wraps; "" unless it is one of KMS.
func (k *Keys) ARN() string {
	if arn, ok := strings.CutPrefix(k.ID(), kmsPrefix); ok {
		return arn
	}
	return ""
}

// Wrap puts a secret under the first key. Errors: ErrMissing, ErrRefused.
func (k *Keys) Wrap(ctx context.Context, secret []byte, bound map[string]string) (Wrapped, error) {
	if k == nil {
		return Wrapped{}, fmt.Errorf("%w: specify one with --encryption-key", ErrMissing)
	}
	if len(secret) == 0 || len(secret) > MaxSecret {
		return Wrapped{}, fmt.Errorf("cannot wrap a secret of %d bytes: the size must be 1 to %d", len(secret), MaxSecret)
	}
	blob, err := k.all[0].wrap(ctx, secret, bound)
	return Wrapped{Key: k.ID(), Blob: blob}, err
}

// Unwrap returns the secret. Errors: a *MissingError, ErrRefused.
func (k *Keys) Unwrap(ctx context.Context, w Wrapped, bound map[string]string) ([]byte, error) {
	if k == nil {
		return nil, &MissingError{Key: w.Key}
	}
	if replicas := k.Only(w.Key); replicas != nil {
		return replicas.unwrapWithAny(ctx, w.Blob, bound)
	}
	return nil, &MissingError{Key: w.Key, Given: k.IDs(), Unread: k.Unread()}
}

// MissingError is the ErrMissing of Unwrap. Its text assumes that the keys come from --encryption-key.
type MissingError struct {
	Key    string   // the ID of the required key
	Given  []string // the IDs of the keys that were tried
	Unread string   // see Keys.Unread
}

func (e *MissingError) Error() string {
	switch {
	case e.Unread != "":
		return fmt.Sprintf("%v: %q is required, and may be in a former key's file that cannot be read: %s", ErrMissing, e.Key, e.Unread)
	case len(e.Given) == 0:
		return fmt.Sprintf("%v: %q is required, specify it with --encryption-key", ErrMissing, e.Key)
	}
	return fmt.Sprintf("%v: %q is required, but --encryption-key has %s; append the required key after a comma", ErrMissing, e.Key, strings.Join(e.Given, ", "))
}

func (e *MissingError) Unwrap() error { return ErrMissing }

// unwrapWithAny tries the keys in order. It reports a refusal only if all refuse, because an outage may end.
func (k *Keys) unwrapWithAny(ctx context.Context, blob []byte, bound map[string]string) (_ []byte, failed error) {
	for _, one := range k.all {
		secret, err := one.unwrap(ctx, blob, bound)
		if err == nil {
			return secret, nil
		}
		if failed == nil || errors.Is(failed, ErrRefused) {
			failed = err
		}
	}
	return nil, failed
}

// Only returns the key with an ID and its replicas, or nil. It also finds one that was added to a file after Open.
func (k *Keys) Only(id string) *Keys {
	if found := k.find(id); found != nil || k == nil {
		return found
	}
	current, _ := openAll(k.specs, 0) // a file that is gone adds nothing
	return current.find(id)
}

func (k *Keys) find(id string) *Keys {
	found := new(Keys)
	for i, own := range k.IDs() {
		if k.all[i].opens(id) && !slices.Contains(found.IDs(), own) {
			found.all = append(found.all, k.all[i])
		}
	}
	if found.all == nil {
		return nil
	}
	return found
}

// IDs name all keys as ID does, in their order.
func (k *Keys) IDs() []string {
	if k == nil {
		return nil
	}
	ids := make([]string, len(k.all))
	for i, one := range k.all {
		ids[i] = one.id()
	}
	return ids
}

// Available is IDs, followed by the keys that were added to a file after Open.
func (k *Keys) Available() []string {
	if k == nil {
		return nil
	}
	ids := k.IDs()
	current, _ := openAll(k.specs, 0) // a file that is gone adds nothing
	return append(ids, slices.DeleteFunc(current.IDs(), func(id string) bool { return slices.Contains(ids, id) })...)
}
