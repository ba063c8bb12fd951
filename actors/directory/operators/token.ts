/** The format of an operator token, `rpo_<operator id>_<token id>_<secret>`. Secret scanners can match its prefix. */

export interface TokenParts {
  readonly operatorId: string;
  readonly tokenId: string;
  readonly secret: string;
}

const form = /^rpo_([0-9a-z]{1,64})_([0-9a-z]{1,64})_([0-9a-z]{32})$/;

export const formatOperatorToken = ({ operatorId, tokenId, secret }: TokenParts): string =>
  `rpo_${operatorId}_${tokenId}_${secret}`;

/** Returns null if the text is not an operator token. */
export function parseOperatorToken(text: string): TokenParts | null {
  const [, operatorId, tokenId, secret] = form.exec(text) ?? [];
  if (operatorId === undefined || tokenId === undefined || secret === undefined) return null;
  return { operatorId, tokenId, secret };
}
