package api

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/redoubtdb/redoubt/control/yamljson"
)

//go:embed openapi.yaml
var openAPIYAML []byte

// document is openapi.yaml as JSON. It is built on first use, so that other commands do not pay for it at startup.
var document = sync.OnceValue(func() json.RawMessage {
	b, err := yamljson.ToJSON(openAPIYAML)
	if err != nil {
		panic(fmt.Sprintf("api: openapi.yaml: %v", err)) // a test reads it
	}
	return b
})

func (a *API) openAPI(*request) (reply, error) { return ok(document()), nil }
