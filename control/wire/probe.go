package wire

// Probes are the results of probing a cluster's endpoint on every machine that is up.
type Probes struct {
	Endpoints []EndpointProbe `json:"endpoints"` // empty without `redoubt server`
}

// EndpointProbe says whether a new client could write through one machine.
type EndpointProbe struct {
	Machine string  `json:"machine"`
	Address string  `json:"address"`
	Result  string  `json:"result"` // as in the metric redoubt_probe_results_total
	Detail  string  `json:"detail,omitempty"`
	Seconds float64 `json:"seconds"`
}
