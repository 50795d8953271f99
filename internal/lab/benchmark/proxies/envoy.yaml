# Envoy as the only admission control, for the benchmark peers-overload. Only confirmations reach the core, so only they
# are limited and timed: the quick pages would falsify the filter's least round-trip time.
static_resources:
  listeners:
    - address: {socket_address: {address: "{{.Listen.Addr}}", port_value: {{.Listen.Port}} }}
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: customers
                generate_request_id: false
                local_reply_config:
                  body_format:
                    content_type: text/html
                    text_format_source:
                      inline_string: '<!doctype html><title>Busy</title><a class="go" href="%REQ(:PATH)%">Try again</a>'
                route_config:
                  virtual_hosts:
                    - name: bank
                      domains: ["*"]
                      routes:
                        - match:
                            safe_regex: {regex: "/pay/[^/]+/code"}
                            headers: [{name: ":method", string_match: {exact: POST}}]
                          route: {cluster: bank, timeout: 30s}
                        - match: {prefix: /}
                          route: {cluster: bank, timeout: 30s}
                          typed_per_filter_config:
                            limiter: {"@type": type.googleapis.com/envoy.config.route.v3.FilterConfig, disabled: true}
                http_filters:
                  # The values that Envoy's manual gives as its example; all others are the defaults.
                  - name: limiter
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.adaptive_concurrency.v3.AdaptiveConcurrency
                      gradient_controller_config:
                        sample_aggregate_percentile: {value: 90}
                        concurrency_limit_params: {concurrency_update_interval: 0.1s}
                        min_rtt_calc_params: {interval: 60s, request_count: 50, jitter: {value: 10}}
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                      dynamic_stats: false
  clusters:
    - name: bank
      connect_timeout: 5s
      circuit_breakers: # so that only the filter limits
        thresholds: [{max_connections: {{.Connections}}, max_pending_requests: {{.Connections}}, max_requests: {{.Connections}} }]
      load_assignment:
        cluster_name: bank
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: "{{.Bank.Addr}}", port_value: {{.Bank.Port}} }}}
