// A deterministic embedding model: the sum of one pseudorandom vector per word.
import { createHash } from 'node:crypto';
import { Embeddings } from '@langchain/core/embeddings';

export const dims = 64;

function embed(text) {
  const sum = new Array(dims).fill(0);
  for (const word of text.toLowerCase().match(/\w+/g)) {
    createHash('sha512').update(word).digest().forEach((byte, i) => { sum[i] += byte / 127.5 - 1; });
  }
  return sum;
}

export class WordEmbeddings extends Embeddings {
  constructor() { super({}); }

  async embedDocuments(texts) { return texts.map(embed); }

  async embedQuery(text) { return embed(text); }
}
