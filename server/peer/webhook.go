package peer

// The routes of notifications.
const (
	TestWebhook Route[None, None]           = "/v1/test-webhook"
	Notifier    Route[None, NotifierStatus] = "/v1/notifier"
)

// NotifierStatus is what servers without a quorum ask each other, so that only one of them reports the outage.
type NotifierStatus struct {
	HasWebhook bool `json:"has_webhook,omitempty"`
	Quorum     bool `json:"quorum,omitempty"`
	// ReportsOutage is set while it has announced an outage, unless its deliveries fail.
	ReportsOutage bool `json:"reports_outage,omitempty"`
}
