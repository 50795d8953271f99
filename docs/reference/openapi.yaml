openapi: 3.1.0
info:
  title: netbank partner API
  version: 1.1.0
  summary: Payments, mandates, debits and refunds for payment platforms.
  description: |
    HTTPS with mutual TLS 1.3. The client certificate names the partner. Shapes follow the Berlin Group's NextGenPSD2
    XS2A 1.3 payment initiation (a subset). Guides with examples are docs/partner-guide.md and docs/mandates.md.
    Later versions may add fields to answers and webhooks; ignore those that you do not know.
  license:
    name: Apache-2.0
    identifier: Apache-2.0
servers:
  - url: https://{host}
    variables:
      host:
        default: 127.0.0.1:8443
security:
  - clientCertificate: []
paths:
  /v1/payments:
    get:
      operationId: searchPayments
      summary: Find the calling partner's payments, debits and refunds.
      description: >
        With idempotencyKey it finds at most one, and takes only mandateId or originalPaymentId, expiresAt and from. Without it, it lists them,
        oldest first. Other parameters are refused. Only "certain":true promises that nothing was or will be charged.
      parameters:
        - {name: idempotencyKey, in: query, description: That of a debit or refund needs mandateId or originalPaymentId., schema: {type: string, pattern: '^[!-~]{1,128}$'}}
        - {name: mandateId, in: query, description: Only debits under this mandate., schema: {type: string, format: uuid}}
        - {name: originalPaymentId, in: query, description: Only refunds of this payment., schema: {type: string, format: uuid}}
        - {name: expiresAt, in: query, description: The expiresAt of the calls with the key., schema: {type: string, format: date-time}}
        - {name: date, in: query, description: The day of createdAt. It takes the place of from and to., schema: {$ref: '#/components/schemas/Date'}}
        - name: from
          in: query
          description: The earliest createdAt. With idempotencyKey, when the first call was sent; the default is 24 hours before expiresAt.
          schema: {type: string, format: date-time}
        - {name: to, in: query, description: createdAt is before this time., schema: {type: string, format: date-time}}
        - name: transactionStatus
          in: query
          explode: false
          schema: {type: array, minItems: 1, items: {$ref: '#/components/schemas/TransactionStatus'}}
        - {name: endToEndIdentification, in: query, description: Compared exactly. It needs date or from., schema: {type: string, minLength: 1, maxLength: 35}}
        - {name: limit, in: query, description: The most payments on a page., schema: {type: integer, minimum: 1, maximum: 100, default: 100}}
        - {name: cursor, in: query, description: From _links.next., schema: {type: string}}
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: One page. It may be short or empty although _links.next leads to more.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Retry-After: {description: 'With not-expired: the seconds until expiresAt.', schema: {type: string, pattern: '^[1-9][0-9]*$'}}
            Warning: {$ref: '#/components/headers/Stale'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Matches'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/payments/domestic-transfers:
    post:
      operationId: createPayment
      summary: Create a payment that a customer will confirm at the bank. Needs an Idempotency-Key.
      parameters:
        - $ref: '#/components/parameters/RequestID'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/RedirectURI'
        - $ref: '#/components/parameters/NokRedirectURI'
        - name: TPP-Notification-URI
          in: header
          description: Where webhooks of this payment go. Without it there are none.
          schema: {type: string, maxLength: 1024}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Order'}
      responses:
        '201':
          description: >
            Created, or created before with this key (Idempotency-Replayed). With PDNG it is not certain yet; ask for the status.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Location: {description: The payment., required: true, schema: {type: string}}
            Idempotency-Replayed: {$ref: '#/components/headers/Replayed'}
            Retry-After: {description: 'With PDNG: in how many seconds asking again is worth it.', schema: {type: string, pattern: '^[1-9][0-9]*$'}}
            ASPSP-SCA-Approach: {description: How the customer confirms., schema: {type: string, const: REDIRECT}}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Created'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '408': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/UnderWay'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/payments/domestic-transfers/{id}:
    parameters:
      - $ref: '#/components/parameters/PaymentID'
      - $ref: '#/components/parameters/RequestID'
    get:
      operationId: getPayment
      summary: The details of a payment, debit or refund.
      responses:
        '200':
          description: The payment as it stands.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Retry-After: {$ref: '#/components/headers/RetryHint'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: '#/components/schemas/Details'
                  - $ref: '#/components/schemas/PaymentState'
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
    delete:
      operationId: cancelPayment
      summary: Cancel a payment that no customer has confirmed.
      responses:
        '202':
          description: It is not certain yet whether the payment was cancelled; ask for the status.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Retry-After: {$ref: '#/components/headers/RetryHint'}
            Warning: {$ref: '#/components/headers/Stale'}
          content:
            application/json:
              schema:
                type: object
                required: [transactionStatus, version, _links]
                properties:
                  transactionStatus: {$ref: '#/components/schemas/TransactionStatus'}
                  reason: {$ref: '#/components/schemas/Reason'}
                  version: {$ref: '#/components/schemas/Version'}
                  _links: {$ref: '#/components/schemas/Links'}
                additionalProperties: true
        '204':
          description: Cancelled, now or before.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/payments/domestic-transfers/{id}/status:
    parameters:
      - $ref: '#/components/parameters/PaymentID'
      - $ref: '#/components/parameters/RequestID'
    get:
      operationId: getPaymentStatus
      summary: A payment's status.
      responses:
        '200':
          description: The status as it stands.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Retry-After: {$ref: '#/components/headers/RetryHint'}
            Warning: {$ref: '#/components/headers/Stale'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema:
                type: object
                required: [transactionStatus, version]
                properties:
                  transactionStatus: {$ref: '#/components/schemas/TransactionStatus'}
                  reason: {$ref: '#/components/schemas/Reason'}
                  version: {$ref: '#/components/schemas/Version'}
                additionalProperties: true
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/payments/domestic-transfers/{id}/authorisations/{authId}:
    parameters:
      - $ref: '#/components/parameters/PaymentID'
      - name: authId
        in: path
        required: true
        description: The id of the payment's authorisation, as the scaStatus link gives it.
        schema: {type: string, format: uuid}
      - $ref: '#/components/parameters/RequestID'
    get:
      operationId: getScaStatus
      summary: How far the customer's authentication has come.
      responses:
        '200':
          description: The status of the authentication. It says nothing of the money.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Retry-After: {$ref: '#/components/headers/RetryHint'}
            Warning: {$ref: '#/components/headers/Stale'}
          content:
            application/json:
              schema:
                type: object
                required: [scaStatus]
                properties:
                  scaStatus: {type: string, enum: [received, finalised, failed]}
                additionalProperties: true
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/mandates:
    post:
      operationId: createMandate
      summary: Create a mandate to which a customer will consent at the bank. Needs an Idempotency-Key.
      parameters:
        - $ref: '#/components/parameters/RequestID'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/RedirectURI'
        - $ref: '#/components/parameters/NokRedirectURI'
        - name: TPP-Notification-URI
          in: header
          description: Where webhooks of this mandate and its debits go. Without it there are none.
          schema: {type: string, maxLength: 1024}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MandateTerms'}
      responses:
        '201':
          description: >
            Created, or created before with this key (Idempotency-Replayed); then the status is the present one. With PDNG it is not
            certain yet; repeat the call with the same key.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Location: {description: The mandate., required: true, schema: {type: string}}
            Idempotency-Replayed: {$ref: '#/components/headers/Replayed'}
            Retry-After: {$ref: '#/components/headers/RetryHint'}
            Warning: {$ref: '#/components/headers/Stale'}
            ASPSP-SCA-Approach: {description: How the customer consents., schema: {type: string, const: REDIRECT}}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MandateState'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '408': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/UnderWay'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/mandates/{id}:
    parameters:
      - $ref: '#/components/parameters/MandateID'
      - $ref: '#/components/parameters/RequestID'
    get:
      operationId: getMandate
      summary: A mandate's terms, its status, and what is left in each period.
      responses:
        '200':
          description: The mandate as it stands. With PDNG it has no terms.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Retry-After: {$ref: '#/components/headers/RetryHint'}
            Warning: {$ref: '#/components/headers/Stale'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: '#/components/schemas/Mandate'
                  - $ref: '#/components/schemas/MandateState'
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
    delete:
      operationId: revokeMandate
      summary: Revoke a mandate that is AWAU or AUTH. Debits that the bank has granted before go on.
      responses:
        '202':
          description: It is not certain yet whether the mandate was revoked; repeat the call.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Retry-After: {$ref: '#/components/headers/RetryHint'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MandateState'}
        '204':
          description: Revoked, now or before.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/mandates/{id}/activation:
    parameters:
      - $ref: '#/components/parameters/MandateID'
      - $ref: '#/components/parameters/RequestID'
    post:
      operationId: activateMandate
      summary: Put a mandate into force, within 10 minutes of the consent.
      description: Call it only if the browser that has brought the code has the session in which your user asked for this mandate.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [code]
              properties:
                code: {type: string, minLength: 1, maxLength: 128, description: From the query with which the browser came back.}
      responses:
        '200':
          description: Activated with this code, now or before. The status is the present one.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Warning: {$ref: '#/components/headers/Stale'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MandateState'}
        '202':
          description: It is not certain yet whether the code was accepted, and the status is PDNG; repeat the call.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Retry-After: {$ref: '#/components/headers/RetryHint'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MandateState'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/mandates/{id}/debits:
    parameters:
      - $ref: '#/components/parameters/MandateID'
      - $ref: '#/components/parameters/RequestID'
    post:
      operationId: createDebit
      summary: Debit the customer's account under a mandate, and wait for the outcome. Needs an Idempotency-Key.
      parameters:
        - $ref: '#/components/parameters/ExpressKey'
        - $ref: '#/components/parameters/ExpressNotificationURI'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Debit'}
      responses:
        '201': {$ref: '#/components/responses/ExpressCreated'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/ExpressRefused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/ExpressRefused'}
  /v1/mandates/{id}/debits/{paymentId}:
    parameters:
      - $ref: '#/components/parameters/MandateID'
      - {name: paymentId, in: path, required: true, description: The paymentId of the debit., schema: {type: string, format: uuid}}
      - $ref: '#/components/parameters/RequestID'
    get:
      operationId: getDebit
      summary: A debit's status and details.
      responses:
        '200': {$ref: '#/components/responses/ExpressRead'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/payments/{id}/refunds:
    parameters:
      - $ref: '#/components/parameters/PaymentID'
      - $ref: '#/components/parameters/RequestID'
    post:
      operationId: createRefund
      summary: Return all or part of a settled payment or debit, and wait for the outcome. Needs an Idempotency-Key.
      parameters:
        - $ref: '#/components/parameters/ExpressKey'
        - $ref: '#/components/parameters/ExpressNotificationURI'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Refund'}
      responses:
        '201': {$ref: '#/components/responses/ExpressCreated'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/ExpressRefused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/ExpressRefused'}
  /v1/payments/{id}/refunds/{refundId}:
    parameters:
      - $ref: '#/components/parameters/PaymentID'
      - {name: refundId, in: path, required: true, description: The paymentId of the refund., schema: {type: string, format: uuid}}
      - $ref: '#/components/parameters/RequestID'
    get:
      operationId: getRefund
      summary: A refund's status and details.
      responses:
        '200': {$ref: '#/components/responses/ExpressRead'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/campaigns:
    parameters:
      - $ref: '#/components/parameters/RequestID'
    post:
      operationId: noticeCampaign
      summary: Announce a sale, and learn which rate the bank grants for each of its steps. Needs an Idempotency-Key.
      description: After a 503 the notice may have been recorded; repeat it with the same key. 409 means too many open campaigns.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Notice'}
      responses:
        '201':
          description: Recorded, now or before with this key (Idempotency-Replayed), as it stands. A rejection is a 201 too.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Location: {description: The campaign., required: true, schema: {type: string}}
            Idempotency-Replayed: {$ref: '#/components/headers/Replayed'}
            Warning: {$ref: '#/components/headers/Stale'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Campaign'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '408': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/ExpressRefused'}
    get:
      operationId: listCampaigns
      summary: The campaigns that have not ended, and those that ended in the last 31 days. The latest end comes first.
      responses:
        '200':
          description: At most 100 campaigns.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Warning: {$ref: '#/components/headers/Stale'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Campaigns'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/campaigns/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {$ref: '#/components/schemas/UUID'}}
      - $ref: '#/components/parameters/RequestID'
    get:
      operationId: getCampaign
      summary: A campaign with its grants, which an operator of the bank may have changed.
      responses:
        '200':
          description: The campaign as it stands.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Warning: {$ref: '#/components/headers/Stale'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Campaign'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
    delete:
      operationId: cancelCampaign
      summary: End a campaign at once, and give its grant back.
      description: After a 503 it may have been cancelled; repeat the call. 409 means that it has ended.
      responses:
        '204':
          description: Cancelled, now or before.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/ExpressRefused'}
  /v1/capacity:
    parameters:
      - $ref: '#/components/parameters/RequestID'
    get:
      operationId: getCapacity
      summary: Whether to send customers now, and by which channel. Answered from memory; ask up to once a second.
      responses:
        '200':
          description: How the bank stands for this partner.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Capacity'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/notification-keys:
    get:
      operationId: getNotificationKeys
      summary: The public keys for the signatures of the calling partner's webhooks, the newest first.
      description: >
        Each partner has its own keys. A new key comes every day, and webhooks are signed with the newest two. Fetch the keys again when none fits a signature.
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The keys.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema:
                type: object
                required: [keys]
                properties:
                  keys:
                    type: array
                    minItems: 1
                    maxItems: 2
                    items:
                      type: object
                      required: [algorithm, key]
                      properties:
                        algorithm: {type: string, const: ed25519}
                        key: {type: string, pattern: '^whpk_[A-Za-z0-9+/]{43}=$'}
                      additionalProperties: true
                additionalProperties: true
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/statements/{date}:
    get:
      operationId: getStatement
      summary: The calling partner's payments, debits and refunds of a day that moved money or are in doubt.
      description: >
        format, or else Accept, chooses JSON (the default), CSV or camt.053. A final day never changes; what becomes known later is a correction on that later day. The
        answer is streamed, and the connection is cut if it cannot be completed. A day that has not begun, is from before statements began or is no longer
        kept gets 400 with PERIOD_INVALID.
      parameters:
        - {name: date, in: path, required: true, description: "In the bank's time zone.", schema: {type: string, format: date}}
        - name: format
          in: query
          description: >
            It overrides Accept. camt.053-booked is for accounting programs: the booked entries of one currency, with plain dates. An unknown name
            is ignored, and the answer has a Warning.
          schema: {type: string, enum: [json, csv, camt.053, camt.053-booked]}
        - {name: currency, in: query, description: "Required by camt.053-booked; other formats ignore it.", schema: {type: string}}
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The statement.
          headers:
            Netbank-Statement-Status: {required: true, schema: {type: string, enum: [open, final, incomplete]}}
            Warning: {description: "With the code 299: format is unknown, so Accept has chosen.", schema: {type: string}}
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Statement'}}
            text/csv: {schema: {type: string, description: "UTF-8 with a byte order mark. The last record is end."}}
            application/xml: {schema: {type: string, description: "camt.053.001.08."}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '406': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /v1/reports/{month}:
    get:
      operationId: getReport
      summary: The calling partner's monthly report.
      description: >
        Accept chooses JSON (the default), CSV or HTML, and Accept-Language English (the default) or Chinese. A month that has not begun, was not counted or
        is no longer kept gets 400 with PERIOD_INVALID.
      parameters:
        - {name: month, in: path, required: true, schema: {$ref: '#/components/schemas/ReportMonth'}}
        - {name: Accept-Language, in: header, schema: {type: string}}
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The report.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Report'}}
            text/csv: {schema: {type: string, description: "For spreadsheets: UTF-8 with a byte order mark."}}
            text/html: {schema: {type: string, description: "One file with charts and without scripts, for A4."}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '406': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/Refused'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /discovery/status:
    get:
      operationId: getServiceStatus
      summary: Whether payments get through. Open to everyone.
      security: []
      parameters:
        - $ref: '#/components/parameters/RequestID'
        - name: channel
          in: query
          description: redirect for payments and mandates that a customer confirms in the browser, express for debits and refunds.
          schema: {type: string, enum: [redirect, express], default: redirect}
      responses:
        '200':
          description: The status.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Cache-Control: {required: true, schema: {type: string}}
          content:
            application/json:
              schema:
                type: object
                required: [status, asOf]
                properties:
                  status: {type: string, enum: [OK, BUSY, PARTIAL_FAILURE, UNAVAILABLE, SCHEDULED_OUTAGE]}
                  reason: {type: string, enum: [queue-full, too-late, quota, stalled, breaker, plan, no-leader]}
                  verdict: {type: string, enum: [good, degraded, failing, unknown], description: "The bank's own verdict, from the outcomes of all partners' payments. Decide by status."}
                  cause: {type: string, description: "What the verdict names first, such as none or core-slow. Later versions may add causes."}
                  asOf: {$ref: '#/components/schemas/Time'}
                additionalProperties: true
        '400': {$ref: '#/components/responses/BadRequest'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /discovery/outages:
    get:
      operationId: getOutages
      summary: Planned outages. Open to everyone.
      security: []
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: Outages that are planned or under way.
          headers:
            X-Request-ID: {$ref: '#/components/headers/RequestID'}
            Cache-Control: {required: true, schema: {type: string}}
          content:
            application/json:
              schema:
                type: object
                required: [outages, asOf]
                properties:
                  outages:
                    type: array
                    maxItems: 64
                    items:
                      type: object
                      required: [start, end, summary]
                      properties:
                        start: {$ref: '#/components/schemas/Time'}
                        end: {$ref: '#/components/schemas/Time'}
                        summary: {type: string, maxLength: 140}
                      additionalProperties: true
                  asOf: {$ref: '#/components/schemas/Time'}
                additionalProperties: true
        '400': {$ref: '#/components/responses/BadRequest'}
        '431': {$ref: '#/components/responses/Problem'}
        '500': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/Refused'}
  /pay/{id}/wait:
    servers:
      - url: https://{customers}
        description: The address of the customers' pages, as in scaRedirect.
        variables:
          customers:
            default: 127.0.0.1:8080
    get:
      operationId: getPlaceInLine
      summary: A customer's place in the waiting line, for apps. The first call takes one.
      description: >
        docs/waiting-room.md explains the line. The request must have the header "Accept: application/json"; without it, the answer is the
        page that customers see.
      security: []
      parameters:
        - {name: id, in: path, required: true, description: The payment., schema: {type: string, format: uuid}}
        - {name: s, in: query, required: true, description: The seal of the payment's link; scaRedirect has it., schema: {type: string}}
      responses:
        '200':
          description: Where the customer stands.
          headers:
            Retry-After: {description: The same as lookAgainSeconds., schema: {type: string, pattern: '^[1-9][0-9]*$'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Standing'}
        '404':
          description: The bank has not handed out this address.
          content: {application/json: {schema: {$ref: '#/components/schemas/Standing'}}}
        '429':
          description: The address was opened far more often than Retry-After allowed.
          headers:
            Retry-After: {description: The same as lookAgainSeconds., schema: {type: string, pattern: '^[1-9][0-9]*$'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Standing'}}}
        '503':
          description: The payment cannot be looked up now. Ask again after Retry-After.
          headers:
            Retry-After: {description: The same as lookAgainSeconds., schema: {type: string, pattern: '^[1-9][0-9]*$'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Standing'}}}
webhooks:
  payment:
    post:
      operationId: paymentChanged
      tags: [webhooks]
      summary: A payment has changed. Sent to the payment's TPP-Notification-URI, signed as Standard Webhooks v1a (Ed25519), and v1 for a partner with a secret. Such a partner can choose to get only v1.
      description: A debit or refund that ends within 3 seconds gets no webhook, because the answer has its outcome.
      parameters:
        - $ref: '#/components/parameters/WebhookID'
        - $ref: '#/components/parameters/WebhookTimestamp'
        - $ref: '#/components/parameters/WebhookSignature'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Notification'}
      responses:
        2XX: {description: Accepted; not sent again.}
        '410': {description: The partner wants no webhooks at this address. None is sent there for an hour.}
        '429': {description: Sent again after Retry-After.}
  mandate:
    post:
      operationId: mandateChanged
      tags: [webhooks]
      summary: A mandate's status has changed. Sent to the mandate's TPP-Notification-URI, and signed like a payment's webhook.
      parameters:
        - $ref: '#/components/parameters/WebhookID'
        - $ref: '#/components/parameters/WebhookTimestamp'
        - $ref: '#/components/parameters/WebhookSignature'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MandateNotification'}
      responses:
        2XX: {description: Accepted; not sent again.}
        '410': {description: The partner wants no webhooks at this address. None is sent there for an hour.}
        '429': {description: Sent again after Retry-After.}
components:
  securitySchemes:
    clientCertificate:
      type: mutualTLS
      description: A certificate whose SHA-256 fingerprint is registered with the bank.
  parameters:
    RequestID:
      name: X-Request-ID
      in: header
      description: Names the call; echoed. Without it the bank gives one. It is the idempotency key of a POST that has no other.
      schema: {$ref: '#/components/schemas/RequestID'}
    PaymentID:
      name: id
      in: path
      required: true
      schema: {type: string, format: uuid}
    MandateID:
      name: id
      in: path
      required: true
      schema: {type: string, format: uuid}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: >
        Required, unless X-Idempotency-Key or else X-Request-ID takes its place.
        Makes the create take effect once: a repeat with the same key and the same request gets the first call's payment or mandate. Per
        partner, for payments and mandates together, and kept for 48 hours at least.
      schema: {type: string, minLength: 1, maxLength: 128, pattern: '^[!-~]+$'}
    ExpressKey:
      name: Idempotency-Key
      in: header
      description: >
        Required, unless X-Idempotency-Key or else X-Request-ID takes its place.
        Makes the call take effect once: a repeat with the same key and the same values gets the present status. Per mandate, or per
        payment to refund. Kept for 72 hours at least, and for as long as the outcome is open.
      schema: {type: string, minLength: 1, maxLength: 128, pattern: '^[!-~]+$'}
    RedirectURI:
      name: TPP-Redirect-URI
      in: header
      required: true
      description: Where the customer goes after the payment or consent. Registered, or below a registered address at a slash.
      schema: {type: string, maxLength: 1024}
    NokRedirectURI:
      name: TPP-Nok-Redirect-URI
      in: header
      description: Where the customer goes when nothing was paid, or no consent given. Default is TPP-Redirect-URI.
      schema: {type: string, maxLength: 1024}
    ExpressNotificationURI:
      name: TPP-Notification-URI
      in: header
      description: Where webhooks go if the outcome takes longer than 3 seconds. Default is that of the mandate, or of the payment to refund.
      schema: {type: string, maxLength: 1024}
    WebhookID: {name: webhook-id, in: header, required: true, description: The same for every attempt., schema: {type: string}}
    WebhookTimestamp: {name: webhook-timestamp, in: header, required: true, description: Seconds since 1970 of this attempt., schema: {type: string, pattern: '^[0-9]+$'}}
    WebhookSignature: {name: webhook-signature, in: header, required: true, schema: {type: string, pattern: '^(v1,[A-Za-z0-9+/]{43}=|(v1,[A-Za-z0-9+/]{43}= )?v1a,[A-Za-z0-9+/]{86}==( v1a,[A-Za-z0-9+/]{86}==)?)$'}}
  headers:
    Replayed:
      description: An earlier call with this key has created it.
      schema: {type: string, const: 'true'}
    Stale:
      description: '110 - "Response is Stale": no leader confirms the status at the moment; it is as last seen.'
      schema: {type: string}
    RequestID:
      required: true
      schema: {$ref: '#/components/schemas/RequestID'}
    RateLimit:
      description: What is left of the quota, and in how many seconds it is whole again (draft-ietf-httpapi-ratelimit-headers).
      required: true
      schema: {type: string, pattern: '^"[a-z-]+";r=[0-9]+;t=[0-9]+$'}
    RateLimitPolicy:
      required: true
      schema: {type: string, pattern: '^"[a-z-]+";q=[0-9]+(;w=[0-9]+)?(;qu="[a-z-]+")?$'}
    RetryAfter:
      description: Seconds.
      required: true
      schema: {type: string, pattern: '^[1-9][0-9]*$'}
    RetryHint:
      description: In how many seconds asking again is worth it; absent when the status is final.
      schema: {type: string, pattern: '^[1-9][0-9]*$'}
  responses:
    BadRequest:
      description: The request cannot be read, or a field is not acceptable.
      headers: {X-Request-ID: {$ref: '#/components/headers/RequestID'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Unauthorized:
      description: No client certificate, or one that is not registered.
      headers: {X-Request-ID: {$ref: '#/components/headers/RequestID'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Forbidden:
      description: The bank has locked this partner (SERVICE_BLOCKED). Or it may not use mandates in this currency, or the bank's core takes no refunds (PRODUCT_INVALID).
      headers: {X-Request-ID: {$ref: '#/components/headers/RequestID'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    UnderWay:
      description: The first call with this key is still under way. Repeat the call after Retry-After, with the same key.
      headers:
        X-Request-ID: {$ref: '#/components/headers/RequestID'}
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    NotFound:
      description: This partner has no such payment, mandate or campaign.
      headers: {X-Request-ID: {$ref: '#/components/headers/RequestID'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Problem:
      description: See the problem document.
      headers: {X-Request-ID: {$ref: '#/components/headers/RequestID'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Refused:
      description: Refused. Nothing was done or will be charged for this call.
      headers:
        X-Request-ID: {$ref: '#/components/headers/RequestID'}
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    ExpressRefused:
      description: Refused. This call has done nothing, but an earlier one with the same key may have; repeat it with the same key.
      headers:
        X-Request-ID: {$ref: '#/components/headers/RequestID'}
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    ExpressCreated:
      description: >
        The payment as it stands: ACSC or RJCT, or after 10 seconds ACSP or PDNG. A rejection is a 201 too. With version 0 it is not
        certain yet that the payment exists; follow the status link.
      headers:
        X-Request-ID: {$ref: '#/components/headers/RequestID'}
        Location: {description: The debit or refund., required: true, schema: {type: string}}
        Idempotency-Replayed: {$ref: '#/components/headers/Replayed'}
        Retry-After: {$ref: '#/components/headers/RetryHint'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ExpressState'}
    ExpressRead:
      description: >
        The payment as it stands, without details while its version is 0. If the id is that of an answer with version 0, paymentId may
        differ from it: another call with the same key has created the payment.
      headers:
        X-Request-ID: {$ref: '#/components/headers/RequestID'}
        Retry-After: {$ref: '#/components/headers/RetryHint'}
        Warning: {$ref: '#/components/headers/Stale'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
      content:
        application/json:
          schema:
            anyOf:
              - $ref: '#/components/schemas/ExpressDetails'
              - $ref: '#/components/schemas/ExpressState'
  # Each object of an answer says additionalProperties: true. Without that, generated clients in Java and Go refuse a new field.
  schemas:
    Date: {type: string, format: date, description: A day in the bank's time zone.}
    UUID: {type: string, pattern: '^[0-9A-Fa-f]{8}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{12}$'}
    Time: {type: string, format: date-time, description: 'In UTC, written with Z.'}
    Version:
      type: integer
      minimum: 0
      maximum: 4294967295
      description: Grows with each change of the payment or mandate; ignore lower ones. 0 while the creation is not certain.
    TransactionStatus:
      type: string
      enum: [RCVD, ACCP, ACSP, ACSC, RJCT, CANC, PDNG]
      description: RCVD received, ACCP confirmed but not paid yet (only with bookBy), ACSP at the core, ACSC settled, RJCT rejected or expired, CANC cancelled, PDNG in doubt.
    Reason:
      type: string
      description: Why the payment has its status. Reasons may be added, so accept those that you do not know.
      examples: [declined, not-sent, expired, cancelled-by-partner, cancelled-by-customer, reversed, no-answer, core-uncertain, core-unavailable, restored, core-differs, resolved-by-operator,
        mandate-not-in-force, single-limit, period-limit, customer-limit, customer-blocked, account-removed, not-refundable, refund-limit, original-disputed,
        bank-payment-limit, bank-day-limit, bank-mandate-day-limit, risk-denied, accepted, partner-locked]
    RequestID: {type: string, minLength: 8, maxLength: 128, pattern: '^[!-~]+$', description: Usually a UUID.}
    Currency: {type: string, pattern: '^[A-Z]{3}$', description: ISO 4217. The bank decides which it accepts.}
    Amount:
      type: object
      required: [currency, amount]
      additionalProperties: true
      properties:
        currency: {$ref: '#/components/schemas/Currency'}
        amount: {$ref: '#/components/schemas/Decimal'}
    Decimal:
      type: string
      maxLength: 16
      pattern: '^[0-9]+(\.[0-9]+)?$'
      description: At most as many decimal places as the currency has in ISO 4217 (JPY 0, CNY 2, KWD 3).
    Account:
      description: >
        Either an IBAN, or any other identification. Without both, either bban or pan. A debtor's is a number of up to 19 digits, or an
        IBAN that the bank has registered for an account in the amount's currency.
      type: object
      additionalProperties: true
      properties:
        iban: {type: string, maxLength: 42}
        other:
          oneOf:
            - $ref: '#/components/schemas/AccountID'
            - type: object
              required: [identification]
              additionalProperties: true
              properties: {identification: {$ref: '#/components/schemas/AccountID'}}
        bban: {type: string}
        pan: {type: string}
        currency: {$ref: '#/components/schemas/Currency', description: 'That of the amount, or XXX.'}
    AccountID: {type: string, maxLength: 34, pattern: '^[A-Za-z0-9-]+$'}
    EndToEndID: {type: string, minLength: 1, maxLength: 35, default: NOTPROVIDED}
    ExecutionDate: {type: string, format: date, description: Today by the bank's calendar.}
    Remittance:
      description: Appended to remittanceInformationUnstructured after a space. All together may have 140 characters.
      oneOf:
        - {type: string, minLength: 1, maxLength: 140}
        - type: object
          properties: {reference: {type: string, minLength: 1, maxLength: 140}, referenceType: {type: string}, referenceIssuer: {type: string}}
    Remittances: {type: array, items: {$ref: '#/components/schemas/Remittance'}}
    Order:
      type: object
      description: >
        Fields that are not listed are ignored, but for other spellings of listed ones, and those that ask for a schedule, a conversion,
        several payments, a later capture, another amount or the terms of a mandate, which are refused. partner-api.md names them.
      required: [instructedAmount, creditorAccount, creditorName]
      properties:
        endToEndIdentification: {$ref: '#/components/schemas/EndToEndID'}
        instructedAmount: {$ref: '#/components/schemas/Amount'}
        creditorAccount: {$ref: '#/components/schemas/Account'}
        creditorName: {type: string, minLength: 1, maxLength: 70, pattern: '\S'}
        debtorAccount: {$ref: '#/components/schemas/Account'}
        remittanceInformationUnstructured: {type: string, minLength: 1, maxLength: 140}
        remittanceInformationUnstructuredArray: {$ref: '#/components/schemas/Remittances'}
        remittanceInformationStructured: {$ref: '#/components/schemas/Remittance'}
        remittanceInformationStructuredArray: {$ref: '#/components/schemas/Remittances'}
        requestedExecutionDate: {$ref: '#/components/schemas/ExecutionDate'}
        expiresAt:
          type: string
          format: date-time
          description: Until when the customer can confirm. Default is in 15 minutes, the most is in 24 hours.
        bookBy:
          type: string
          format: date-time
          description: Until when the bank may book the payment after the customer has confirmed it. The bank cuts it to its limit, and expiresAt to it, or ignores it.
    Link:
      type: object
      required: [href]
      properties: {href: {type: string}}
      additionalProperties: true
    Links:
      type: object
      required: [self, status, scaStatus]
      properties:
        scaRedirect: {$ref: '#/components/schemas/Link'}
        self: {$ref: '#/components/schemas/Link'}
        status: {$ref: '#/components/schemas/Link'}
        scaStatus: {$ref: '#/components/schemas/Link'}
      additionalProperties: true
    Created:
      type: object
      required: [paymentId, transactionStatus, version, _links]
      properties:
        paymentId: {$ref: '#/components/schemas/UUID'}
        transactionStatus: {type: string, enum: [RCVD, PDNG]}
        reason: {$ref: '#/components/schemas/Reason'}
        version: {$ref: '#/components/schemas/Version'}
        expiresAt: {$ref: '#/components/schemas/Time', description: 'Only with bookBy. From the acceptance on, it equals bookBy.'}
        bookBy: {$ref: '#/components/schemas/Time', description: Missing if the payment cannot be booked later.}
        _links: {$ref: '#/components/schemas/Links'}
      additionalProperties: true
    # A generated Go client takes the first schema of an anyOf that fits, by the alphabet. So this name must come after Details.
    PaymentState:
      type: object
      description: A payment without details, because its creation is not certain yet, or a restore has lost them.
      required: [paymentId, transactionStatus, version, _links]
      properties:
        paymentId: {$ref: '#/components/schemas/UUID'}
        transactionStatus: {$ref: '#/components/schemas/TransactionStatus'}
        reason: {$ref: '#/components/schemas/Reason'}
        version: {$ref: '#/components/schemas/Version'}
        _links: {$ref: '#/components/schemas/Links'}
      additionalProperties: true
    Details:
      type: object
      required: [paymentId, transactionStatus, version, endToEndIdentification, instructedAmount, creditorAccount, creditorName, createdAt, expiresAt, changedAt, _links]
      properties:
        paymentId: {$ref: '#/components/schemas/UUID'}
        transactionStatus: {$ref: '#/components/schemas/TransactionStatus'}
        reason: {$ref: '#/components/schemas/Reason'}
        version: {$ref: '#/components/schemas/Version'}
        endToEndIdentification: {type: string}
        instructedAmount: {$ref: '#/components/schemas/Amount'}
        creditorAccount: {$ref: '#/components/schemas/Account'}
        creditorName: {type: string}
        remittanceInformationUnstructured: {type: string}
        mandateId: {$ref: '#/components/schemas/UUID', description: Of a debit.}
        originalPaymentId: {$ref: '#/components/schemas/UUID', description: 'Of a refund, whose creditor and endToEndIdentification are the original''s.'}
        refundedAmount: {$ref: '#/components/schemas/Amount', description: The sum of the refunds that are settled or may still be. It may lag.}
        createdAt: {$ref: '#/components/schemas/Time'}
        expiresAt: {$ref: '#/components/schemas/Time'}
        bookBy: {$ref: '#/components/schemas/Time', description: Missing if the payment cannot be booked later.}
        changedAt: {$ref: '#/components/schemas/Time'}
        _links: {$ref: '#/components/schemas/Links'}
      additionalProperties: true
    Matches:
      type: object
      required: [payments]
      properties:
        payments:
          type: array
          maxItems: 100
          items:
            anyOf:
              - $ref: '#/components/schemas/Details'
              - $ref: '#/components/schemas/ExpressDetails'
              - $ref: '#/components/schemas/LostPayment'
        certain: {type: boolean, description: 'true: the calls with the key and this expiresAt have created nothing, and never will.'}
        reason:
          type: string
          description: Why a payment may exist although it is not shown. Reasons may be added.
          examples: [no-expiry, not-expired, keys-dropped, no-parent, restored]
        _links:
          type: object
          required: [next]
          properties: {next: {$ref: '#/components/schemas/Link'}}
          additionalProperties: true
      additionalProperties: true
    LostPayment:
      type: object
      description: The core's file names it, and a restore has lost its details.
      required: [paymentId, transactionStatus, reason, version, _links]
      properties:
        paymentId: {$ref: '#/components/schemas/UUID'}
        transactionStatus: {type: string, enum: [PDNG, ACSC, RJCT]}
        reason: {description: Reasons may be added., anyOf: [{type: string, enum: [restored, declined, reversed, resolved-by-operator]}, {type: string}]}
        version: {anyOf: [{type: integer, const: 0, description: "It is PDNG."}, {type: integer, minimum: 1, description: "It has ended."}]}
        _links: {anyOf: [{$ref: '#/components/schemas/Links'}, {$ref: '#/components/schemas/ExpressLinks'}]}
      additionalProperties: true
    Notification:
      type: object
      required: [type, timestamp, data]
      properties:
        type: {type: string, enum: [payment.accepted, payment.authorised, payment.settled, payment.rejected, payment.cancelled, payment.expired, payment.in_doubt, payment.reversing]}
        timestamp: {$ref: '#/components/schemas/Time'}
        data:
          type: object
          required: [paymentId, transactionStatus, version, endToEndIdentification, instructedAmount]
          properties:
            paymentId: {$ref: '#/components/schemas/UUID'}
            transactionStatus: {$ref: '#/components/schemas/TransactionStatus'}
            reason: {$ref: '#/components/schemas/Reason'}
            version: {$ref: '#/components/schemas/Version'}
            endToEndIdentification: {type: string}
            instructedAmount: {$ref: '#/components/schemas/Amount'}
            mandateId: {$ref: '#/components/schemas/UUID', description: Of a debit.}
            originalPaymentId: {$ref: '#/components/schemas/UUID', description: Of a refund.}
          additionalProperties: true
      additionalProperties: true
    MandateStatus:
      type: string
      enum: [AWAU, AUTH, RJCT, CANC, EXPD, PDNG]
      # In Go, these constants share a package with those of TransactionStatus.
      x-enum-varnames: [MANDATE_AWAU, MANDATE_AUTH, MANDATE_RJCT, MANDATE_CANC, MANDATE_EXPD, MANDATE_PDNG]
      description: AWAU awaits consent or activation, AUTH in force, RJCT declined, CANC revoked, EXPD expired, PDNG it is not certain yet that it was created.
    Party: {type: string, enum: [customer, partner, bank], description: Who has declined or revoked the mandate.}
    Period: {type: string, enum: [day, week, month]}
    Alignment:
      type: string
      enum: [consent, calendar]
      description: >
        consent: periods are counted from the mandate's first day. calendar: weeks begin on Monday and months on the 1st, and the first
        period is pro-rated.
    PeriodicLimit:
      type: object
      required: [period, alignment, currency, amount]
      properties:
        period: {$ref: '#/components/schemas/Period'}
        alignment: {$ref: '#/components/schemas/Alignment'}
        currency: {$ref: '#/components/schemas/Currency'}
        amount: {$ref: '#/components/schemas/Decimal'}
    MandateTerms:
      type: object
      description: >
        All amounts have one currency. Fields that are not listed are ignored, but for instructedAmount and those that an Order refuses.
      required: [creditorAccount, creditorName, validTo, maximumIndividualAmount, periodicLimits]
      properties:
        creditorAccount: {$ref: '#/components/schemas/Account'}
        creditorName: {type: string, minLength: 1, maxLength: 70, pattern: '\S'}
        debtorAccount: {$ref: '#/components/schemas/Account'}
        validFrom: {$ref: '#/components/schemas/Date', description: 'The first day, unless the consent is later.'}
        validTo: {$ref: '#/components/schemas/Date', description: 'The last day: today at the earliest, in 36 months at the latest.'}
        maximumIndividualAmount: {$ref: '#/components/schemas/Amount', description: The largest debit; at most what the bank has registered for the partner.}
        periodicLimits:
          type: array
          description: One for the day, and at most one each for week and month.
          minItems: 1
          maxItems: 3
          items: {$ref: '#/components/schemas/PeriodicLimit'}
        expiresAt:
          type: string
          format: date-time
          description: Until when the customer can consent. Default is in 15 minutes, the most is in 24 hours.
        activation: {type: string, const: code, description: 'After the consent, the mandate stays AWAU until activateMandate.'}
    MandateLinks:
      type: object
      required: [self]
      properties:
        scaRedirect: {$ref: '#/components/schemas/Link', description: While it is AWAU.}
        debits: {$ref: '#/components/schemas/Link', description: While it is AUTH.}
        self: {$ref: '#/components/schemas/Link'}
      additionalProperties: true
    MandateState:
      type: object
      required: [mandateId, status, version, _links]
      properties:
        mandateId: {$ref: '#/components/schemas/UUID'}
        status: {$ref: '#/components/schemas/MandateStatus'}
        endedBy: {$ref: '#/components/schemas/Party'}
        version: {$ref: '#/components/schemas/Version'}
        _links: {$ref: '#/components/schemas/MandateLinks'}
      additionalProperties: true
    Mandate:
      type: object
      required: [mandateId, status, version, creditorAccount, creditorName, validTo, maximumIndividualAmount, periodicLimits, createdAt, changedAt, _links]
      properties:
        mandateId: {$ref: '#/components/schemas/UUID'}
        status: {$ref: '#/components/schemas/MandateStatus'}
        endedBy: {$ref: '#/components/schemas/Party'}
        version: {$ref: '#/components/schemas/Version'}
        creditorAccount: {$ref: '#/components/schemas/Account'}
        creditorName: {type: string}
        validFrom: {$ref: '#/components/schemas/Date'}
        validTo: {$ref: '#/components/schemas/Date'}
        maximumIndividualAmount: {$ref: '#/components/schemas/Amount'}
        periodicLimits:
          type: array
          description: In the order day, week, month.
          minItems: 1
          maxItems: 3
          items: {$ref: '#/components/schemas/LimitState'}
        activation: {type: string, const: code, description: Only if the request or the bank asks for it.}
        agreement: {type: string, maxLength: 64, description: Only if the bank has imported the mandate. It is the number of the agreement that the customer signed elsewhere; authorisedAt is then the time of the import.}
        authorisedAt: {$ref: '#/components/schemas/Time'}
        createdAt: {$ref: '#/components/schemas/Time'}
        changedAt: {$ref: '#/components/schemas/Time'}
        _links: {$ref: '#/components/schemas/MandateLinks'}
      additionalProperties: true
    LimitState:
      type: object
      required: [period, alignment, currency, amount]
      properties:
        period: {$ref: '#/components/schemas/Period'}
        alignment: {$ref: '#/components/schemas/Alignment'}
        currency: {$ref: '#/components/schemas/Currency'}
        amount: {$ref: '#/components/schemas/Decimal'}
        current:
          type: object
          description: While the mandate is AUTH, the present period, or the first one if that has not begun. Both days are inclusive.
          required: [from, to, limit, remaining]
          properties:
            from: {$ref: '#/components/schemas/Date'}
            to: {$ref: '#/components/schemas/Date'}
            limit: {$ref: '#/components/schemas/Decimal', description: Less than amount in a period that is pro-rated.}
            remaining: {$ref: '#/components/schemas/Decimal'}
          additionalProperties: true
      additionalProperties: true
    MandateNotification:
      type: object
      required: [type, timestamp, data]
      properties:
        type: {type: string, enum: [mandate.authorised, mandate.rejected, mandate.revoked, mandate.expired]}
        timestamp: {$ref: '#/components/schemas/Time'}
        data:
          type: object
          required: [mandateId, status, version]
          properties:
            mandateId: {$ref: '#/components/schemas/UUID'}
            status: {$ref: '#/components/schemas/MandateStatus'}
            version: {$ref: '#/components/schemas/Version'}
          additionalProperties: true
      additionalProperties: true
    Debit:
      type: object
      description: >
        Fields that are not listed are ignored, but for creditorAccount, creditorName, debtorAccount and those that an Order
        refuses.
      required: [instructedAmount]
      properties:
        endToEndIdentification: {$ref: '#/components/schemas/EndToEndID'}
        instructedAmount: {$ref: '#/components/schemas/Amount'}
        remittanceInformationUnstructured: {type: string, minLength: 1, maxLength: 140}
        remittanceInformationUnstructuredArray: {$ref: '#/components/schemas/Remittances'}
        remittanceInformationStructured: {$ref: '#/components/schemas/Remittance'}
        remittanceInformationStructuredArray: {$ref: '#/components/schemas/Remittances'}
        requestedExecutionDate: {$ref: '#/components/schemas/ExecutionDate'}
        expiresAt: {$ref: '#/components/schemas/CallExpiry'}
    Refund:
      type: object
      description: Fields that are not listed are ignored, but for endToEndIdentification, a refundAmount that differs from instructedAmount, and those that a Debit refuses.
      required: [instructedAmount]
      properties:
        instructedAmount: {$ref: '#/components/schemas/Amount'}
        remittanceInformationUnstructured: {type: string, minLength: 1, maxLength: 140}
        remittanceInformationUnstructuredArray: {$ref: '#/components/schemas/Remittances'}
        remittanceInformationStructured: {$ref: '#/components/schemas/Remittance'}
        remittanceInformationStructuredArray: {$ref: '#/components/schemas/Remittances'}
        requestedExecutionDate: {$ref: '#/components/schemas/ExecutionDate'}
        expiresAt: {$ref: '#/components/schemas/CallExpiry'}
    CallExpiry:
      type: string
      format: date-time
      description: At most 24 hours away. From then on the call creates nothing and gets 400, unless its key has a payment already.
    ExpressLinks:
      type: object
      required: [self, status]
      properties:
        self: {$ref: '#/components/schemas/Link'}
        status: {$ref: '#/components/schemas/Link'}
      additionalProperties: true
    ExpressState:
      type: object
      required: [paymentId, transactionStatus, version, _links]
      properties:
        paymentId: {$ref: '#/components/schemas/UUID'}
        transactionStatus: {$ref: '#/components/schemas/TransactionStatus'}
        reason: {$ref: '#/components/schemas/Reason'}
        version: {$ref: '#/components/schemas/Version'}
        _links: {$ref: '#/components/schemas/ExpressLinks'}
      additionalProperties: true
    ExpressDetails:
      type: object
      required: [paymentId, transactionStatus, version, endToEndIdentification, instructedAmount, creditorAccount, creditorName, createdAt, changedAt, _links]
      properties:
        paymentId: {$ref: '#/components/schemas/UUID'}
        transactionStatus: {$ref: '#/components/schemas/TransactionStatus'}
        reason: {$ref: '#/components/schemas/Reason'}
        version: {$ref: '#/components/schemas/Version'}
        endToEndIdentification: {type: string}
        instructedAmount: {$ref: '#/components/schemas/Amount'}
        creditorAccount: {$ref: '#/components/schemas/Account'}
        creditorName: {type: string}
        remittanceInformationUnstructured: {type: string}
        mandateId: {$ref: '#/components/schemas/UUID', description: Of a debit.}
        originalPaymentId: {$ref: '#/components/schemas/UUID', description: 'Of a refund, whose creditor and endToEndIdentification are the original''s.'}
        refundedAmount: {$ref: '#/components/schemas/Amount', description: The sum of the refunds that are settled or may still be. It may lag.}
        createdAt: {$ref: '#/components/schemas/Time'}
        changedAt: {$ref: '#/components/schemas/Time'}
        _links: {$ref: '#/components/schemas/ExpressLinks'}
      additionalProperties: true
    Standing:
      type: object
      required: [state]
      properties:
        state:
          type: string
          enum: [waiting, turn, over, unknown]
          description: >
            turn: open the address in open. over: stop polling. The payment no longer waits to be confirmed, it gets no turn (code line-too-long),
            it expires during maintenance (plan), or its partner is locked out (merchant-stopped); the page in open tells the customer.
            unknown: the place cannot be looked up, or the bank is closed for maintenance (plan), and code says which. A place is kept.
        code: {type: string, description: 'Why the place is unknown or refused, in one word: a code of the bank''s refusals, merchant-stopped or not-found.'}
        reference: {type: string, pattern: '^[0-9A-Z]{5}-[0-9A-Z]{5}$', description: 'With code: what the bank explains the answer by.'}
        ahead: {type: integer, minimum: 0, description: 'People ahead in the same lane, without those who have been called.'}
        fromSeconds: {type: integer, minimum: 0, description: 'The turn is expected between fromSeconds and toSeconds after asOf; both are absent if nobody can say.'}
        toSeconds: {type: integer, minimum: 0}
        asOf: {type: string, format: date-time}
        expires: {type: string, format: date-time, description: When the payment expires.}
        tooLate: {type: boolean, description: 'With over: the turn would leave no time to pay before the payment expires. Without it, line-too-long means that the wait would be longer than the bank allows.'}
        open: {type: string, description: 'The address to open now, relative to this one.'}
        lookAgainSeconds: {type: integer, minimum: 1, description: Asking sooner changes nothing.}
        cause: {type: string, enum: [busy, outage, paused], description: 'Why the customer waits or gets no turn: too many have come, a fault, or the bank has paused payments. Only with busy is a wait given.'}
        backAt: {type: string, format: date-time, description: When the maintenance that is in progress ends.}
        notice: {type: string, description: "The bank's own notice, as plain text in the language of Accept-Language. Show it as it is."}
      additionalProperties: true
    ReportMonth: {type: string, pattern: '^[0-9]{4}-(0[1-9]|1[0-2])$', description: "A month in the bank's time zone."}
    ReportPartner:
      type: object
      required: [id, name]
      additionalProperties: true
      properties: {id: {type: integer, minimum: 1}, name: {type: string, description: "As it is registered now."}}
    ReportRate: {type: [number, 'null'], minimum: 0, maximum: 1, description: "null if there is nothing to divide by."}
    ReportOutcomes:
      type: object
      description: A payment is counted when it is created, and again when it ends, which may be in a later period.
      required: [created, ended, settled, technical, heldUp, business, abandoned, successRate, bankSuccessRate, refusals]
      additionalProperties: true
      properties:
        created: {type: integer}
        ended: {type: integer, description: "The sum of the five groups that follow."}
        settled: {type: integer}
        technical: {type: integer, description: "Not sent, core unavailable, reversed, or ended by an operator or a restore."}
        heldUp: {type: integer, description: "Expired or cancelled while in line, or after a refusal by the bank."}
        business: {type: integer, description: "Declined, over a limit, blocked, not refundable, or without a mandate in force."}
        abandoned: {type: integer, description: "Other expiries and cancellations."}
        successRate: {$ref: '#/components/schemas/ReportRate', description: "settled / ended"}
        bankSuccessRate: {$ref: '#/components/schemas/ReportRate', description: "settled / (settled + technical + heldUp)"}
        refusals: {type: integer, description: "Refused requests. Each retry counts again."}
        notCreated: {type: integer, description: "Part of refusals: requests for a new payment, debit or refund."}
        requestSuccessRate: {$ref: '#/components/schemas/ReportRate', description: "settled / (ended + notCreated)"}
    ReportCount:
      type: object
      description: A number, and its parts by channel.
      required: [count, redirect, debit, refund]
      additionalProperties: true
      properties: {count: {type: integer}, redirect: {type: integer}, debit: {type: integer}, refund: {type: integer}}
    ReportBounds:
      type: object
      required: [aboveMs, atMostMs]
      additionalProperties: true
      properties: {aboveMs: {type: integer}, atMostMs: {type: [integer, 'null'], description: "null: no upper bound."}}
    ReportAvailability:
      type: object
      description: Minutes of the whole bank, from when counting began. A minute without a record counts as unavailable five minutes after its end.
      required: [openMinutes, busyMinutes, unavailableMinutes, plannedMinutes, unrecordedMinutes, rate]
      additionalProperties: true
      properties:
        openMinutes: {type: integer}
        busyMinutes: {type: integer}
        unavailableMinutes: {type: integer}
        plannedMinutes: {type: integer}
        unrecordedMinutes: {type: integer, description: "Part of unavailableMinutes."}
        rate: {$ref: '#/components/schemas/ReportRate', description: "(open + busy) / (open + busy + unavailable)"}
    ReportVolume:
      type: object
      required: [askedTps, grantedTps, asked, granted, offered, settled]
      additionalProperties: true
      properties:
        askedTps: {type: integer}
        grantedTps: {type: integer}
        asked: {type: integer, format: int64, description: "Payments: the rate times the duration."}
        granted: {type: integer, format: int64}
        offered: {type: integer, format: int64, description: "All of the partner's payments in that time, refused ones included."}
        settled: {type: integer, format: int64}
    ReportPeak:
      type: object
      required: [minute, count]
      additionalProperties: true
      properties: {minute: {type: string, format: date-time}, count: {type: integer, minimum: 1}}
    ReportAmounts:
      type: object
      description: The sums of the month's daily statements in one currency. refund is negative, and net is the sum of the other four.
      required: [currency, redirect, debit, refund, corrections, net]
      additionalProperties: true
      properties:
        partner: {$ref: '#/components/schemas/ReportPartner'}
        currency: {type: string}
        redirect: {$ref: '#/components/schemas/SignedAmount'}
        debit: {$ref: '#/components/schemas/SignedAmount'}
        refund: {$ref: '#/components/schemas/SignedAmount'}
        corrections: {$ref: '#/components/schemas/SignedAmount'}
        net: {$ref: '#/components/schemas/SignedAmount'}
    SignedAmount: {type: string, pattern: '^-?[0-9]+(\.[0-9]+)?$', description: "With all decimal places of its currency."}
    Statement:
      type: object
      required: [date, status, final, from, lines, totals, lineCount]
      additionalProperties: true
      properties:
        date: {type: string, format: date}
        status: {enum: [open, final, incomplete]}
        final: {type: boolean, description: "The statement does not change, unless a restore loses part of its day."}
        partnerId: {type: integer}
        gap: {enum: [upgrade, restore], description: "Why payments may be missing. Such a day does not become final."}
        from: {type: string, format: date-time}
        to: {type: string, format: date-time, description: "Exclusive. Only once the day is closed."}
        asOf: {type: string, format: date-time, description: "How recent the lines are. Only while the day is open."}
        lines:
          type: array
          items:
            type: object
            required: [partnerId, time, paymentId, kind, status, correction, currency, amount, net, payeeAccount]
            additionalProperties: true
            properties:
              partnerId: {type: integer}
              time: {type: string, format: date-time}
              paymentId: {type: string}
              kind: {enum: [redirect, debit, refund]}
              status: {enum: [settled, in-doubt, not-charged, disputed]}
              reason: {type: string}
              correction: {type: boolean, description: "The line replaces what was known about the payment before."}
              currency: {type: string}
              amount: {type: string, description: "Of the payment; never negative."}
              net: {$ref: '#/components/schemas/SignedAmount'}
              endToEndIdentification: {type: string}
              mandateId: {type: string}
              originalPaymentId: {type: string}
              bankReference: {type: string}
              payeeAccount: {type: string}
        totals:
          type: array
          items:
            type: object
            required: [currency, redirect, debit, refund, corrections, net, inDoubt]
            additionalProperties: true
            properties:
              currency: {type: string}
              redirect: {$ref: '#/components/schemas/StatementSum'}
              debit: {$ref: '#/components/schemas/StatementSum'}
              refund: {$ref: '#/components/schemas/StatementSum'}
              corrections: {$ref: '#/components/schemas/StatementSum'}
              net: {$ref: '#/components/schemas/StatementSum'}
              inDoubt: {$ref: '#/components/schemas/StatementSum'}
        lineCount: {type: integer}
    StatementSum:
      type: object
      required: [count, amount]
      additionalProperties: true
      properties: {count: {type: integer}, amount: {$ref: '#/components/schemas/SignedAmount'}}
    Report:
      type: object
      required: [month, bank, from, to, closed, countedSince, total, causes, channels, days, refusals, latency, availability]
      additionalProperties: true
      properties:
        month: {$ref: '#/components/schemas/ReportMonth'}
        bank: {type: string}
        partner: {$ref: '#/components/schemas/ReportPartner'}
        from: {type: string, format: date-time}
        to: {type: string, format: date-time, description: "Exclusive."}
        closed: {type: boolean, description: "No figure will change any more. A month closes five minutes after its end."}
        asOf: {type: string, format: date-time, description: "How recent the figures are. Only while the month is open."}
        countedSince: {type: string, format: date-time, description: "When the bank began to count. If this is after from, the month is incomplete."}
        denials:
          type: object
          description: What the bank's risk check has denied. Passkeys belong to no partner.
          additionalProperties: true
          properties: {payments: {type: integer}, debits: {type: integer}, consents: {type: integer}, passkeys: {type: integer}}
        amountsSince: {type: string, format: date-time, description: "When the daily statements began, which the amounts come from."}
        amounts: {type: array, items: {$ref: '#/components/schemas/ReportAmounts'}}
        partnerAmounts: {type: array, description: "Only in the whole bank's report.", items: {$ref: '#/components/schemas/ReportAmounts'}}
        total: {$ref: '#/components/schemas/ReportOutcomes'}
        causes:
          type: array
          items:
            additionalProperties: true
            allOf:
              - $ref: '#/components/schemas/ReportCount'
              - required: [cause, group]
                properties:
                  cause:
                    enum: [settled, not-sent, core-unavailable, reversed, ended-by-operator, left-in-line, left-after-refusal, declined, over-limit,
                      mandate-not-in-force, customer-blocked, risk-denied, not-refundable, expired, cancelled-by-customer, cancelled-by-partner]
                  group: {enum: [settled, technical, held-up, business, abandoned]}
        channels:
          type: array
          items: {additionalProperties: true, allOf: [{$ref: '#/components/schemas/ReportOutcomes'}, {required: [channel], properties: {channel: {enum: [redirect, debit, refund]}}}]}
        days:
          type: array
          description: From the first day that was counted, until asOf.
          items:
            additionalProperties: true
            allOf:
              - $ref: '#/components/schemas/ReportOutcomes'
              - required: [date, availability]
                properties: {date: {type: string, format: date}, availability: {$ref: '#/components/schemas/ReportAvailability'}}
        refusals:
          type: object
          required: [count, notCreated, reasons]
          additionalProperties: true
          properties:
            count: {type: integer}
            notCreated: {type: integer, description: "Part of count: requests for a new payment."}
            reasons:
              type: array
              items: {additionalProperties: true, allOf: [{$ref: '#/components/schemas/ReportCount'}, {required: [reason], properties: {reason: {enum: [busy, sign-in, unavailable, quota, closed]}}}]}
        latency:
          type: object
          description: From a payment's grant to its end.
          required: [count, meanMs, percentiles, buckets]
          additionalProperties: true
          properties:
            count: {type: integer}
            meanMs: {type: [number, 'null']}
            percentiles:
              type: array
              description: The bounds of the buckets in which the 50th, 90th, 99th and 99.9th percentile lie. Empty if count is 0.
              items: {additionalProperties: true, allOf: [{$ref: '#/components/schemas/ReportBounds'}, {required: [percentile], properties: {percentile: {type: number}}}]}
            buckets: {type: array, items: {additionalProperties: true, allOf: [{$ref: '#/components/schemas/ReportBounds'}, {required: [count], properties: {count: {type: integer}}}]}}
        waits:
          type: [object, 'null']
          description: The time in line of the customers who were let in after a wait. null if the bank did not record it in this month.
          required: [since, count, meanMs, percentiles, buckets]
          additionalProperties: true
          properties:
            since: {type: string, format: date-time, description: "When the bank began to record waits. If this is after from, they are incomplete."}
            count: {type: integer}
            meanMs: {type: [number, 'null']}
            percentiles:
              type: array
              description: The bounds of the buckets in which the 50th, 90th, 99th and 99.9th percentile lie. Empty if count is 0.
              items: {additionalProperties: true, allOf: [{$ref: '#/components/schemas/ReportBounds'}, {required: [percentile], properties: {percentile: {type: number}}}]}
            buckets: {type: array, items: {additionalProperties: true, allOf: [{$ref: '#/components/schemas/ReportBounds'}, {required: [count], properties: {count: {type: integer}}}]}}
        availability: {$ref: '#/components/schemas/ReportAvailability'}
        peakOffered: {$ref: '#/components/schemas/ReportPeak', description: "The minute with the most requests for a new payment, refused ones included."}
        peakSettled: {$ref: '#/components/schemas/ReportPeak', description: "The minute in which most payments settled."}
        campaigns:
          type: array
          description: Those that ran, and ended in this month. Their rates are those of the highest step.
          items:
            additionalProperties: true
            allOf:
              - $ref: '#/components/schemas/ReportVolume'
              - type: object
                required: [id, name, partner, status, start, end, steps]
                properties:
                  id: {type: string}
                  name: {type: string}
                  partner: {type: object, required: [id, name], additionalProperties: true, properties: {id: {type: integer}, name: {type: string}}}
                  status: {type: string, enum: [PROPOSED, ACCEPTED, PARTIAL, REJECTED, CANCELLED]}
                  start: {type: string, format: date-time}
                  end: {type: string, format: date-time, description: "Or its cancellation."}
                  steps:
                    type: array
                    items:
                      additionalProperties: true
                      allOf:
                        - $ref: '#/components/schemas/ReportVolume'
                        - {type: object, required: [from], properties: {from: {type: string, format: date-time}}}
        busiestDay:
          type: object
          description: The day on which most payments were created.
          required: [date]
          additionalProperties: true
          properties:
            date: {type: string, format: date}
            hours:
              type: array
              description: Left out after 62 days.
              items: {additionalProperties: true, allOf: [{$ref: '#/components/schemas/ReportOutcomes'}, {required: [start], properties: {start: {type: string, format: date-time}}}]}
    Notice:
      type: object
      required: [name, start, end, expectedTps]
      properties:
        name: {type: string, minLength: 1, maxLength: 70}
        start: {type: string, format: date-time, description: From now to 120 days ahead.}
        end: {type: string, format: date-time, description: At most 31 days after start.}
        expectedTps:
          type: array
          minItems: 1
          maxItems: 96
          description: Payments and debits a second, in the order of time. Each step lasts until the next.
          items:
            type: object
            required: [tps]
            properties:
              from: {type: string, format: date-time, description: 'Required but in the first step, where it is start.'}
              tps: {type: integer, minimum: 0, maximum: 10000000}
        expectedMandateShare: {type: number, minimum: 0, maximum: 1, default: 0, description: 'The part that is paid by mandate, rounded to thousandths.'}
    Steps:
      type: array
      items:
        type: object
        required: [from, tps]
        properties:
          from: {type: string, format: date-time}
          tps: {type: integer, minimum: 0}
        additionalProperties: true
    Campaign:
      type: object
      required: [campaignId, status, name, start, end, expectedMandateShare, expectedTps, grantedTps, offered, settled, createdAt, _links]
      properties:
        campaignId: {$ref: '#/components/schemas/UUID'}
        status:
          type: string
          enum: [PROPOSED, ACCEPTED, PARTIAL, REJECTED, CANCELLED]
          description: PROPOSED waits for an operator of the bank, as a long or large campaign does. A campaign that has run to its end keeps its status.
        name: {type: string}
        start: {type: string, format: date-time}
        end: {type: string, format: date-time}
        expectedMandateShare: {type: number}
        expectedTps: {$ref: '#/components/schemas/Steps'}
        grantedTps: {$ref: '#/components/schemas/Steps'}
        reason: {type: string, description: 'Why less is granted than was asked, if an outage is the cause. For people.'}
        outages:
          type: array
          description: The planned outages during the campaign that are not over. Both lists of steps get a new step where one begins or ends.
          items:
            type: object
            required: [start, end]
            properties:
              start: {type: string, format: date-time}
              end: {type: string, format: date-time}
            additionalProperties: true
        offered: {type: integer, minimum: 0, description: 'Payments that the partner has asked for during the campaign, refused ones included.'}
        settled: {type: integer, minimum: 0}
        createdAt: {type: string, format: date-time}
        cancelledAt: {type: string, format: date-time}
        _links:
          type: object
          required: [self]
          additionalProperties: true
          properties:
            self: {$ref: '#/components/schemas/Link'}
      additionalProperties: true
    Campaigns:
      type: object
      required: [campaigns]
      properties:
        campaigns: {type: array, maxItems: 100, items: {$ref: '#/components/schemas/Campaign'}}
      additionalProperties: true
    ChannelState:
      type: string
      enum: [open, busy, full]
      description: 'busy: payments wait, or some debits are refused. full: they cannot get through, or further ones would soon be turned away.'
    Capacity:
      type: object
      required: [advice, grantedTps, recentTps, expectedWaitSeconds, stale, asOf]
      properties:
        advice:
          type: string
          enum: [open, busy, prefer-mandate, full]
          description: >
            busy: customers wait, or some are refused. prefer-mandate: so do they, but debits get through. full: send customers to
            another bank, because payments cannot get through, or the wait leaves hardly the time to pay before yours expire.
            prefer-mandate does not say whether the pages are full, so steer by channels.
        adviceUntil: {type: string, format: date-time, description: 'The end of the contingency plan that gives the advice, or of the outage that the plan is part of.'}
        grantedTps: {type: integer, minimum: 0, description: The grants of the partner's running campaigns; 0 if there are none. The limit is the larger of this and the quota.}
        recentTps: {type: number, minimum: 0, description: 'Payments and debits that the partner has asked for, a second, over the last five.'}
        expectedWaitSeconds:
          type: object
          description: For a payment that begins now; null if the channel is closed, or if the wait is not known.
          required: [redirect, express]
          properties:
            redirect: {type: [number, 'null'], minimum: 0}
            express: {type: [number, 'null'], minimum: 0}
          additionalProperties: true
        channels:
          type: object
          description: >
            How each way of paying stands for this partner. Use a channel unless it is full. Nodes of release 0.6 and older do not send it.
          required: [redirect, bookLater, express]
          properties:
            redirect: {$ref: '#/components/schemas/ChannelState', description: Payments on the bank's pages without bookBy.}
            bookLater: {$ref: '#/components/schemas/ChannelState', description: "Those with the partner's usual bookBy. If they cannot pass the line, it equals redirect."}
            express: {$ref: '#/components/schemas/ChannelState', description: Debits and refunds.}
          additionalProperties: true
        nextChange:
          type: object
          required: [at, grantedTps]
          properties:
            at: {type: string, format: date-time}
            grantedTps: {type: integer, minimum: 0}
          additionalProperties: true
        outage:
          type: object
          description: The outage that is in progress, or else the next announced one. Outages that follow each other at once count as one.
          required: [start, end]
          properties:
            start: {type: string, format: date-time}
            end: {type: string, format: date-time}
          additionalProperties: true
        bookLater:
          type: object
          description: Present only while the bank honours bookBy. The advice and the expected waits are for payments without it.
          required: [maxSeconds, accepts, forecastSeconds]
          properties:
            maxSeconds: {type: integer, minimum: 0, description: How far away a bookBy may be. A later one is cut to this.}
            accepts: {type: boolean, description: 'Confirmations can be accepted for a later booking now, also while the core is away. It is false while the feed is stale, the partner is locked, or the core keeps declining its accepted payments.'}
            forecastSeconds:
              type: integer
              minimum: 0
              description: >
                The most that a payment accepted now is expected to wait for its booking. It grows during an outage. A confirmation
                is accepted if the forecast and a minute fit before its bookBy.
          additionalProperties: true
        stale: {type: boolean, description: 'The node has no leader, or its figures are more than two seconds old. The advice is then never open.'}
        ageMs: {type: integer, minimum: 0, description: How old the figures are; absent if there are none.}
        asOf: {type: string, format: date-time}
      additionalProperties: true
    Problem:
      type: object
      description: A problem document (RFC 9457).
      required: [type, title, status, code, detail, requestId, reference]
      properties:
        type: {type: string, format: uri}
        title: {type: string}
        status: {type: integer, minimum: 400, maximum: 599}
        code:
          type: string
          enum: [FORMAT_ERROR, PARAMETER_NOT_SUPPORTED, CERTIFICATE_MISSING, CERTIFICATE_INVALID, RESOURCE_UNKNOWN, SERVICE_INVALID, STATUS_INVALID, IDEMPOTENCY_CONFLICT, ACCESS_EXCEEDED, INTERNAL_SERVER_ERROR, SERVICE_UNAVAILABLE, PRODUCT_INVALID, CODE_INVALID, PERIOD_INVALID, REQUESTED_FORMATS_INVALID, SERVICE_BLOCKED]
        reason:
          type: string
          enum: [quota, no-leader, open-payments, bank-full, capacity, error, queue-full, too-late, stalled, breaker, plan, upgrading, held, unchecked, partner-locked]
          description: Only in a 429, 500 or 503, and with SERVICE_BLOCKED. Why nothing was done, or error if something went wrong at the bank.
        detail: {type: string}
        requestId: {$ref: '#/components/schemas/RequestID'}
        reference: {type: string, pattern: '^[0-9A-Z]{5}-[0-9A-Z]{5}$', description: 'After a 429, 500 or 503: what the bank explains the answer by.'}
      additionalProperties: true
