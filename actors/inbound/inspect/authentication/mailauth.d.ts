/** Types for the parts of mailauth for which it ships none. `signatures.ts` explains why they are used directly. */
declare module 'mailauth/lib/dkim/dkim-verifier.js' {
  export interface ParsedField {
    readonly key: string;
    readonly casedKey: string;
    /** Without the final line end. */
    readonly line: Buffer;
  }

  export interface SignatureResult {
    readonly signingDomain?: string;
    readonly selector?: string;
    readonly signature?: string | number;
    /** `underSized` counts the body bytes that an `l=` tag leaves unsigned. */
    readonly status: { readonly result: string; readonly comment?: string; readonly underSized?: number };
  }

  export interface Signature {
    readonly type: 'DKIM' | 'ARC';
    readonly selector: string;
    readonly signingDomain: string;
    readonly parsed?: { readonly h?: { readonly value: string | number } };
    /** Why the result is `neutral` without any lookup. */
    invalid?: string;
  }

  export class DkimVerifier {
    constructor(options: { strict: true; resolver: unknown; curTime: Date; sender: string });
    strict: boolean;
    keyCache: { get(type: string, name: string): Promise<object> };
    /** One for each canonicalisation, algorithm and `l=` value. */
    readonly bodyHashes: ReadonlyMap<string, { update(chunk: Uint8Array): void }>;
    readonly results: readonly SignatureResult[];
    readonly arc: {
      readonly chain: unknown;
      readonly error?: Error;
      readonly lastEntry?: { readonly 'arc-seal': { readonly parsed: { readonly d?: { readonly value: unknown } } } };
    };
    messageHeaders(headers: { parsed: readonly ParsedField[] }): Promise<void>;
    prepareSignature(signature: Signature): void;
    verifySignature(signature: Signature): Promise<SignatureResult>;
    finalChunk(): Promise<void>;
  }
}

declare module 'mailauth/lib/spf/spf-verify.js' {
  export type SpfClient = Readonly<Record<'ip' | 'helo' | 'sender' | 'mta', string>>;
  type Resolve = (name: string, type: string) => Promise<readonly unknown[]>;

  /** Evaluates a record without any limit on lookups. The sub-resolver finds the addresses of MX and PTR names. */
  export function spfVerify(
    domain: string,
    options: SpfClient & { strict: true; resolver: Resolve; createSubResolver: () => Resolve },
  ): Promise<{ readonly qualifier?: string } | false>;
}

declare module 'mailauth/lib/spf/syntax.js' {
  /** Returns the first syntax error, or false. */
  export function validateTerms(terms: readonly string[]): string | false;
}

declare module 'mailauth/lib/tools.js' {
  /** @throws {Error} with a `code` that the verifier turns into a result, if the record is missing or unusable */
  export function getPublicKey(
    type: string,
    name: string,
    bitsMin: undefined,
    resolver: () => Promise<unknown>,
  ): Promise<{ readonly publicKey: string }>;
  /** Compares organisational domains by the Public Suffix List, or the domains themselves if `isStrict`. */
  export function getAlignment(fromDomain: string, domains: readonly string[], isStrict: boolean): object | false;
}
