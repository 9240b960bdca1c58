package api_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/imports"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

// No control plane is elected here, so nothing is dialed.
func TestImportRequests(t *testing.T) {
	admin, shop := twoTeams(t)
	const body = `{"sources":["redis://old.invalid"],"password":"hunter2","skip_unsupported_indexes":true}`
	const start = "POST clusters/shop/start-import "
	admin.do(404, "GET clusters/shop/import")
	admin.do(404, "POST clusters/none/start-import "+body)
	shop.do(403, start+body)
	caller{t, admin.a, admin.a.Tokens[wire.Read]}.do(403, start+body)
	if w := admin.a.Do(t, apitest.Request{Method: "POST", Path: "/v1/clusters/shop/start-import", Body: body, Token: admin.token, Plain: true}); w.Code != 403 {
		t.Errorf("a password without TLS: %d", w.Code)
	}
	said := admin.do(422, start+`{"sources":["redis://:hunter2@old.invalid"]}`) +
		admin.do(422, start+`{"sources":["rediss://old.invalid"],"client_key":"hunter2"}`) +
		admin.do(202, start+body) + admin.do(202, start+body) +
		admin.do(409, start+`{"sources":["redis://other.invalid"]}`) +
		shop.do(409, "POST clusters/shop/switch-import") + shop.do(409, `POST clusters/shop/switch-import {"force":true}`) +
		shop.do(200, "GET clusters/shop/import") + shop.do(202, "POST clusters/shop/cancel-import") + shop.do(200, "GET events")
	if strings.Contains(said+admin.a.Log.String(), "hunter2") || !strings.Contains(said, "ImportCancelRequested") || !strings.Contains(said, "skip_unsupported_indexes") {
		t.Errorf("answers: %s\nlog: %s", said, admin.a.Log)
	}

	shop.do(202, "DELETE clusters/shop")
	admin.do(409, start+body)
	if left, err := admin.a.Etcd.Get(t.Context(), "/redoubt-control/imports/", clientv3.WithPrefix()); err != nil || left.Count != 0 {
		t.Errorf("a deleted cluster's import is kept: %v", err)
	}
}

func TestImportThatIsOverShowsADirectOne(t *testing.T) {
	admin, _ := twoTeams(t)
	requests := imports.Requests{Store: admin.a.Store, Importing: func(context.Context, string) (wire.DirectImport, error) {
		return wire.DirectImportStalled, nil
	}}
	_, err := requests.Get(t.Context(), "shop")
	if !errors.Is(err, store.ErrNotFound) || !strings.Contains(err.Error(), "has no importer") {
		t.Errorf("without a record: %v", err)
	}

	for _, c := range []struct {
		phase wire.ImportPhase
		begun bool
		want  wire.DirectImport
	}{
		{wire.ImportSwitched, true, wire.DirectImportStalled},
		{wire.ImportCanceled, false, wire.DirectImportStalled},
		{wire.ImportFailed, false, wire.DirectImportStalled},
		{wire.ImportFailed, true, ""},
		{wire.ImportConnecting, true, ""},
	} {
		_, err := admin.a.Store.ChangeImport(t.Context(), nil, "shop", func(i *store.Import) (*wire.Event, error) {
			i.Phase, i.Begun = c.phase, c.begun
			return nil, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := requests.Get(t.Context(), "shop"); err != nil || got.Direct != c.want {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}

func TestRequestsNameADirectImport(t *testing.T) {
	admin, _ := twoTeams(t)
	ctx, direct := t.Context(), wire.DirectImportStalled
	requests := imports.Requests{Etcd: admin.a.Etcd, Store: admin.a.Store, Importing: func(context.Context, string) (wire.DirectImport, error) {
		return direct, nil
	}}
	send := map[string]func() (*wire.Import, error){
		"start": func() (*wire.Import, error) {
			return requests.Start(ctx, "test", "shop", wire.NewImport{Sources: []string{"redis://old.invalid"}})
		},
		"switch": func() (*wire.Import, error) { return requests.Switch(ctx, "test", "shop", wire.SwitchImport{}) },
		"force": func() (*wire.Import, error) {
			return requests.Switch(ctx, "test", "shop", wire.SwitchImport{Force: true})
		},
		"cancel": func() (*wire.Import, error) { return requests.Cancel(ctx, "test", "shop") },
	}
	record := func(phase wire.ImportPhase) {
		_, err := admin.a.Store.ChangeImport(ctx, nil, "shop", func(i *store.Import) (*wire.Event, error) {
			i.Phase = phase
			return nil, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct {
		phase   wire.ImportPhase
		refused []string
	}{
		{"", []string{"switch", "force", "cancel"}},
		{wire.ImportFailed, []string{"switch", "force"}},
		{wire.ImportCanceled, []string{"switch", "force", "cancel"}},
		{wire.ImportSwitched, []string{"start", "switch", "force", "cancel"}},
	} {
		if c.phase != "" {
			record(c.phase)
		}
		for _, name := range c.refused {
			_, err := send[name]()
			if err == nil || !strings.Contains(err.Error(), "has no importer") || !strings.Contains(err.Error(), "--end") {
				t.Errorf("%s in phase %q: %v", name, c.phase, err)
			}
		}
	}

	record(wire.ImportFailed)
	if _, err := send["cancel"](); err != nil {
		t.Errorf("a failed import cannot be canceled: %v", err)
	}
	record(wire.ImportSwitched)
	direct = ""
	if _, err := send["start"](); err == nil || !strings.Contains(err.Error(), "is live") {
		t.Errorf("a start in a live cluster: %v", err)
	}
	if _, err := send["switch"](); err != nil {
		t.Errorf("a repeated switch: %v", err)
	}
}
