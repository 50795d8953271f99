openapi: 3.1.0
info:
  title: netbank core API
  version: 1.1.0
  summary: What netbank calls at a core banking system, or at an adapter in front of it.
  description: |
    The core implements this API; netbank is its client. HTTP/1.1 with mutual TLS. The promises that the core must keep
    are in docs/core.md, and examples in docs/core-http.md.

    An HTTP status alone never decides an outcome. Only a result that repeats the request's `reference` and `paymentId`
    does, and it counts under any HTTP status. Both sides ignore fields that they do not know. A body has at most 64 KiB.
  license:
    name: Apache-2.0
    identifier: Apache-2.0
servers:
  - url: https://{host}
    description: The value of `--core-url`, which may have a path.
    variables:
      host:
        default: 127.0.0.1:8583
security:
  - clientCertificate: []
  - apiKey: []
  - bearerToken: []
paths:
  /v1/debits:
    post:
      operationId: debit
      summary: Take money from a customer's account. netbank sends each debit once.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Debit'}
      responses:
        '200':
          description: The outcome. A repeat moves nothing and gets the same, or `reversed`.
          content:
            application/json:
              schema:
                allOf:
                  - $ref: '#/components/schemas/Result'
                  - properties:
                      status: {enum: [approved, partial, declined, reversed, unavailable]}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Error'}
  /v1/refunds:
    post:
      operationId: refund
      summary: Return a part or all of a debit to its account. netbank sends each refund once, and only with `--core-refunds`.
      description: >
        A refund is a payment with a reference of its own. `account` is credited, and the creditor is debited. Decline it as
        `not-permitted` unless the original stands debited on that account, and as `invalid-amount` if its refunds would exceed it.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf:
                - $ref: '#/components/schemas/Debit'
                - required: [original]
                  properties:
                    original: {$ref: '#/components/schemas/Original'}
      responses:
        '200':
          description: The outcome. A repeat moves nothing and gets the same, or `reversed`.
          content:
            application/json:
              schema:
                allOf:
                  - $ref: '#/components/schemas/Result'
                  - properties:
                      status: {enum: [approved, partial, declined, reversed, unavailable]}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Error'}
  /v1/inquiries:
    post:
      operationId: inquire
      summary: Tell what became of a debit or a refund. It changes nothing.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Inquiry'}
      responses:
        '200':
          description: >
            The payment's state. A core without inquiries answers 404, 405 or 501 without a result instead, and netbank
            reverses what is in doubt.
          content:
            application/json:
              schema:
                allOf:
                  - $ref: '#/components/schemas/Result'
                  - properties:
                      status: {enum: [approved, partial, declined, reversed, unknown, running]}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Error'}
  /v1/reversals:
    post:
      operationId: reverse
      summary: Undo whatever was booked under a reference, and never book it again.
      description: netbank repeats a reversal until it is acknowledged, for days if necessary. That of a refund has `original`, and takes the credit back.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf:
                - $ref: '#/components/schemas/Debit'
                - properties:
                    repeat: {type: boolean, description: The reversal may have been sent before.}
                    original: {$ref: '#/components/schemas/Original'}
      responses:
        '200':
          description: Acknowledged. Also if the debit was declined, was reversed before, or has not arrived.
          content:
            application/json:
              schema:
                allOf:
                  - $ref: '#/components/schemas/Result'
                  - properties:
                      status: {enum: [reversed]}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Error'}
  /v1/balances:
    post:
      operationId: balance
      summary: Tell an account's available balance. It is a POST so that no account number stands in a URL.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf:
                - $ref: '#/components/schemas/Envelope'
                - required: [account, currency]
                  properties:
                    account: {$ref: '#/components/schemas/Account'}
                    currency: {$ref: '#/components/schemas/Currency'}
      responses:
        '200':
          description: The balance, or why there is none.
          content:
            application/json:
              schema:
                type: object
                required: [reference, status]
                properties:
                  reference: {$ref: '#/components/schemas/Reference'}
                  status: {enum: [approved, declined]}
                  reason: {$ref: '#/components/schemas/Reason'}
                  currency: {$ref: '#/components/schemas/Currency'}
                  availableMinor: {type: integer, format: int64, description: In minor units; it may be negative.}
                anyOf:
                  - required: [currency, availableMinor]
                  - properties:
                      status: {enum: [declined]}
        '400': {$ref: '#/components/responses/Invalid'}
        '500': {$ref: '#/components/responses/Error'}
  /v1/health:
    get:
      operationId: health
      summary: Tell whether the core takes requests. Each node asks twice a second.
      responses:
        '200':
          description: It does. After any other answer, or none for five seconds, the node sends nothing else.
          content:
            application/json:
              schema:
                type: object
                required: [status]
                properties:
                  status: {enum: [up]}
        '503':
          description: It does not.
components:
  securitySchemes:
    clientCertificate:
      type: mutualTLS
      description: The certificate of `--core-cert`.
    apiKey:
      type: apiKey
      in: header
      name: X-API-Key
      description: The key of `--core-api-key-file`. `--core-api-key-header` names another header.
    bearerToken:
      type: http
      scheme: bearer
      description: The token that `--core-oauth-url` has issued.
  responses:
    Invalid:
      description: The request is not as documented. The body is free. A payment stays in doubt.
    Error:
      description: The core cannot tell what happened. A payment stays in doubt.
      content:
        application/json:
          schema:
            type: object
            required: [reference, status]
            properties:
              reference: {$ref: '#/components/schemas/Reference'}
              paymentId: {$ref: '#/components/schemas/PaymentID'}
              status: {enum: [error]}
              code: {$ref: '#/components/schemas/Code'}
  schemas:
    Reference:
      type: string
      pattern: '^[0-9A-Za-z]{12}$'
      description: >
        The payment's retrieval reference number: unique for ever, the key at the core, and the first column of the
        end-of-day file. A balance request has one of its own, which begins with Q.
    PaymentID: {type: string, minLength: 36, maxLength: 36, description: The UUID by which partners and operators know the payment.}
    Account: {type: string, pattern: '^[0-9]{1,19}$', description: The customer's account.}
    Currency: {type: string, pattern: '^[A-Z]{3}$', description: ISO 4217.}
    Code: {type: string, pattern: '^[!-~]{1,4}$', description: The core's own response code. Operators see it; it decides nothing.}
    Reason:
      type: string
      description: Why the request is declined. Any other reason, or none, counts as `refused`.
      enum: [refused, invalid-amount, no-account, insufficient-funds, expired, not-permitted, amount-limit, restricted, frequency-limit]
    Envelope:
      type: object
      required: [reference, sentAt]
      properties:
        reference: {$ref: '#/components/schemas/Reference'}
        sentAt: {type: string, format: date-time}
        acquirer: {type: string, description: '`--core-acquirer`.'}
        terminal: {type: string, description: '`--core-terminal`.'}
        acceptor: {type: string, description: '`--core-acceptor`.'}
    Inquiry:
      allOf:
        - $ref: '#/components/schemas/Envelope'
        - required: [paymentId]
          properties:
            paymentId: {$ref: '#/components/schemas/PaymentID'}
    Debit:
      allOf:
        - $ref: '#/components/schemas/Inquiry'
        - required: [account, amountMinor, currency, creditor]
          properties:
            account: {$ref: '#/components/schemas/Account'}
            amountMinor: {type: integer, format: int64, minimum: 1, maximum: 999999999999, description: CNY 12.34 is 1234.}
            currency: {$ref: '#/components/schemas/Currency'}
            creditor:
              type: object
              properties:
                account: {type: string}
                name: {type: string}
            endToEndId: {type: string, description: The shop's own ID of the order.}
            remittance: {type: string, maxLength: 140, description: Text for the statement.}
            partner: {type: integer, minimum: 1, description: The payment platform's number in netbank.}
            channel: {type: string, description: "`redirect` (confirmed in the browser), `debit` (under a mandate) or `refund`."}
            factor: {type: string, description: "What has authorised it: `authenticator`, `message`, `passkey` or `mandate`. A refund and a reversal have none."}
            transmission:
              type: string
              pattern: '^[0-9]{10}$'
              description: When the payment was authorised, as MMDDhhmmss in UTC. For adapters to ISO 8583 (field 7).
            stan:
              type: integer
              minimum: 1
              maximum: 999999
              description: For adapters to ISO 8583 (field 11). A reversal has the `transmission` and `stan` of its debit.
    Original:
      type: object
      description: The debit whose money a refund returns, as that debit was sent.
      required: [reference, paymentId]
      properties:
        reference: {$ref: '#/components/schemas/Reference'}
        paymentId: {$ref: '#/components/schemas/PaymentID'}
        transmission: {type: string, pattern: '^[0-9]{10}$'}
        stan: {type: integer, minimum: 1, maximum: 999999}
    Result:
      type: object
      required: [reference, paymentId, status]
      properties:
        reference: {$ref: '#/components/schemas/Reference'}
        paymentId: {$ref: '#/components/schemas/PaymentID'}
        status:
          type: string
          description: |
            - `approved`: the money has moved.
            - `partial`: only a part of it has moved. netbank reverses the payment.
            - `declined`: it has not moved, and never will.
            - `unavailable`: the debit was not carried out, and never will be.
            - `reversed`: a reversal is recorded, and nothing remains booked.
            - `unknown`: nothing is known of the reference.
            - `running`: the debit is being worked on.

            Any other status leaves the payment in doubt.
        reason: {$ref: '#/components/schemas/Reason'}
        code: {$ref: '#/components/schemas/Code'}
        approvalCode: {type: string, pattern: '^[!-~]{1,6}$'}
        account: {$ref: '#/components/schemas/Account'}
        amountMinor:
          type: integer
          format: int64
          description: >
            With `account` and `currency`: what was booked. Send all three with `approved`. If one differs from the
            debit, the payment stays in doubt.
        currency: {$ref: '#/components/schemas/Currency'}
