import { h, type VNode } from 'preact';

export const DeletedView = (): VNode => h('section', null);
